import { didYouMean } from "@steppe/model/did-you-mean";

export type CommandLine = readonly string[];

/** An invalid command line. The message is printed with a pointer to the command's help. */
export class UsageError extends Error {
  constructor(message: string) {
    super(message);
    this.name = "UsageError";
  }
}

/** The declaration of a flag, as created by `flag.text`, `flag.switch` and so on. */
export interface Flag<T = unknown> {
  /** The text after the flag's name in the help, such as ` PATH` or `=false`. */
  readonly suffix: string;
  readonly description: string;
  /** The heading under which the help lists the flag. */
  readonly section?: string;
  /** A boolean flag never takes the next argument as its value. */
  readonly isBoolean: boolean;
  /** `texts` has an entry for each time that the flag was given. */
  parse(name: string, texts: readonly string[]): T;
}

export type FlagTable = Readonly<Record<string, Flag>>;

export type Flags<F extends FlagTable> = { readonly [Name in keyof F]: ReturnType<F[Name]["parse"]> };

export interface ReadOptions {
  /** Stop parsing flags at the first positional argument, and leave the rest unchanged. */
  readonly flagsFirst?: boolean;
  /** Return unknown flags among the positional arguments, for another parser. */
  readonly keepUnknown?: boolean;
  /** Positional arguments beyond this number are an error. */
  readonly maxNames?: number;
}

/**
 * Parses flags in Nomad's syntax: `-name value`, `-name=value` and `-switch=false`, with one or two dashes. A flag that
 * takes a value consumes the next argument, whatever it looks like. Returns the flags and the positional arguments.
 * Throws `UsageError` for an unknown flag.
 *
 * `yargs-parser` 22.0 does not read Go's flags: for it, `-detach=1` is false, and `-detach false` consumes `false`.
 */
export function readArguments<F extends FlagTable>(
  args: CommandLine,
  flags: F,
  { flagsFirst = false, keepUnknown = false, maxNames = Infinity }: ReadOptions = {},
): [Flags<F>, string[]] {
  const declared = new Map(Object.entries(flags));
  const given = new Map<string, string[]>();
  const words: string[] = [];
  const left = [...args];
  for (let arg = left.shift(); arg !== undefined; arg = left.shift()) {
    const [, name, value] = /^--?([a-z][\w-]*)(?:=(.*))?$/is.exec(arg) ?? [];
    if (name === undefined || (keepUnknown && !declared.has(name))) {
      if (arg !== "--") words.push(arg);
      if (flagsFirst || arg === "--") words.push(...left.splice(0));
      continue;
    }
    const flag = declared.get(name);
    if (flag === undefined) {
      throw new UsageError(
        `unknown option -${name}${didYouMean(name, [...declared.keys(), "help"], (it) => `-${it}`)}`,
      );
    }
    const text = value ?? (flag.isBoolean ? "true" : left.shift());
    if (text === undefined) throw new UsageError(`-${name} requires a value`);
    given.set(name, [...(given.get(name) ?? []), text]);
  }
  const values = [...declared].map(([name, flag]) => [name, flag.parse(name, given.get(name) ?? [])]);
  if (words.length > maxNames) throw new UsageError(`unexpected argument ${JSON.stringify(words[maxNames])}`);
  return [Object.fromEntries(values) as Flags<F>, words];
}

/** Splits the value of a flag such as `-meta NAME=VALUE` at its first equals sign. */
export function assignmentOf(flag: string, text: string): [string, string] {
  const at = text.indexOf("=");
  if (at < 1) throw new UsageError(`-${flag} must have the form NAME=VALUE, got ${JSON.stringify(text)}`);
  return [text.slice(0, at), text.slice(at + 1)];
}
