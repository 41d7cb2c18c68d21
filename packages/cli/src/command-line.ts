import { didYouMean } from "@steppe/model/did-you-mean";

export type CommandLine = readonly string[];

/** The command line makes no sense; the usage is printed with it. */
export class UsageError extends Error {
  constructor(message: string) {
    super(message);
    this.name = "UsageError";
  }
}

/** The declaration of a flag, as `flag.text` and its siblings make it. */
export interface Flag<T = unknown> {
  /** What follows the name in the help, such as ` PATH` or `=false`. */
  readonly suffix: string;
  readonly description: string;
  /** The heading that the help lists it under. */
  readonly section?: string;
  /** Accepted, but never suggested. */
  readonly isHidden?: boolean;
  /** A boolean flag never takes the next argument as its value. */
  readonly isBoolean: boolean;
  /** `texts` has an entry for each time that the flag was given. */
  parse(name: string, texts: readonly string[]): T;
}

export type FlagTable = Readonly<Record<string, Flag>>;

export type Flags<F extends FlagTable> = { readonly [Name in keyof F]: ReturnType<F[Name]["parse"]> };

export interface ReadOptions {
  /** All from the first word that is no flag on is left as it is. */
  readonly flagsFirst?: boolean;
  /** Other flags stay among the words, for another reader. */
  readonly keepUnknown?: boolean;
  /** Positional arguments beyond this number are an error. */
  readonly maxNames?: number;
}

/**
 * Reads flags as operators of Nomad write them: `-name value`, `-name=value`, also with two dashes, and `-switch=false`.
 * What follows a flag that wants a value is its value, whatever it looks like. Throws `UsageError` on what it does not know.
 * Returns the flags and the positional arguments.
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
      const known = [...declared].flatMap(([it, { isHidden }]) => (isHidden ? [] : it));
      throw new UsageError(`unknown option -${name}${didYouMean(name, [...known, "help"], (it) => `-${it}`)}`);
    }
    const text = value ?? (flag.isBoolean ? "true" : left.shift());
    if (text === undefined) throw new UsageError(`-${name} requires a value`);
    given.set(name, [...(given.get(name) ?? []), text]);
  }
  const values = [...declared].map(([name, flag]) => [name, flag.parse(name, given.get(name) ?? [])]);
  if (words.length > maxNames) throw new UsageError(`unexpected argument ${JSON.stringify(words[maxNames])}`);
  return [Object.fromEntries(values) as Flags<F>, words];
}

/** What a flag such as `-meta NAME=VALUE` was given. */
export function assignmentOf(flag: string, text: string): [string, string] {
  const at = text.indexOf("=");
  if (at < 1) throw new UsageError(`-${flag} must have the form NAME=VALUE, got ${JSON.stringify(text)}`);
  return [text.slice(0, at), text.slice(at + 1)];
}
