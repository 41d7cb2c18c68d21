export type CommandLine = readonly string[];

/** The command line makes no sense; the usage is printed with it. */
export class UsageError extends Error {
  constructor(message: string) {
    super(message);
    this.name = "UsageError";
  }
}

/**
 * A `toggle` is a switch with a third state: undefined unless it is given. `texts` may be given several times; a `list`
 * also with commas.
 */
export type FlagKind = "switch" | "toggle" | "text" | "number" | "list" | "texts";

type FlagValue<K extends FlagKind> = K extends "switch"
  ? boolean
  : K extends "toggle"
    ? boolean | undefined
    : K extends "number"
      ? number | undefined
      : K extends "list" | "texts"
        ? readonly string[]
        : string | undefined;

export type FlagTable = Readonly<Record<string, FlagKind>>;

export type Flags<F extends FlagTable> = { readonly [Name in keyof F]: FlagValue<F[Name]> };

/**
 * Reads flags as operators of Nomad write them: `-name value`, `-name=value`, also with two dashes, and `-switch=false`.
 * What follows a flag that wants a value is its value, whatever it looks like. Throws `UsageError` on what it does not know.
 */
export function readFlags<const F extends FlagTable>(args: CommandLine, flags: F): Flags<F> {
  const [values, [extra]] = readArguments(args, flags);
  if (extra !== undefined) throw new UsageError(`unexpected argument ${JSON.stringify(extra)}`);
  return values;
}

export interface ReadOptions {
  /** All from the first word that is no flag on is left as it is. */
  readonly flagsFirst?: boolean;
  /** Other flags stay among the words, for another reader. */
  readonly keepUnknown?: boolean;
}

/** Flags, and what stands between and behind them. */
export function readArguments<const F extends FlagTable>(
  args: CommandLine,
  flags: F,
  { flagsFirst = false, keepUnknown = false }: ReadOptions = {},
): [Flags<F>, string[]] {
  const kinds = new Map<string, FlagKind>(Object.entries(flags));
  const given = new Map<string, string[]>();
  const words: string[] = [];
  const left = [...args];
  for (let arg = left.shift(); arg !== undefined; arg = left.shift()) {
    const [, name, value] = /^--?([a-z][\w-]*)(?:=(.*))?$/is.exec(arg) ?? [];
    if (name === undefined || (keepUnknown && !kinds.has(name))) {
      if (arg !== "--") words.push(arg);
      if (flagsFirst || arg === "--") words.push(...left.splice(0));
      continue;
    }
    const kind = kinds.get(name);
    if (kind === undefined) throw new UsageError(`unknown option -${name}`);
    const text = value ?? (kind === "switch" || kind === "toggle" ? "true" : left.shift());
    if (text === undefined) throw new UsageError(`-${name} needs a value`);
    given.set(name, [...(given.get(name) ?? []), text]);
  }
  const values = [...kinds].map(([name, kind]) => [name, flagValue(name, kind, given.get(name) ?? [])]);
  return [Object.fromEntries(values) as Flags<F>, words];
}

/** Of a flag that takes one value, the last one counts. */
function flagValue(name: string, kind: FlagKind, texts: readonly string[]): unknown {
  const last = texts.at(-1);
  switch (kind) {
    case "switch":
      return last !== undefined && truthOf(name, last);
    case "toggle":
      return last === undefined ? undefined : truthOf(name, last);
    case "list":
      return texts.flatMap((text) => text.split(",")).filter((part) => part !== "");
    case "texts":
      return texts;
    case "number":
      return last === undefined ? undefined : numberOf(name, last);
    case "text":
      return last;
  }
}

function truthOf(name: string, text: string): boolean {
  if (!/^(1|0|t|f|true|false)$/i.test(text))
    throw new UsageError(`-${name} needs true or false, got ${JSON.stringify(text)}`);
  return /^(1|t)/i.test(text);
}

/** What a flag such as `-meta NAME=VALUE` was given. */
export function assignmentOf(flag: string, text: string): [string, string] {
  const at = text.indexOf("=");
  if (at < 1) throw new UsageError(`-${flag} needs NAME=VALUE, got ${JSON.stringify(text)}`);
  return [text.slice(0, at), text.slice(at + 1)];
}

const SECONDS: Readonly<Record<string, number>> = { h: 3600, m: 60, s: 1, ms: 0.001, "": 1 };

/** Seconds of a span such as `1h30m`, or of a bare number of them. */
export function secondsOf(flag: string, text: string): number {
  const parts = [...text.matchAll(/(\d+(?:\.\d+)?)(ms|[hms]|$)/g)];
  if (text === "" || parts.map(([part]) => part).join("") !== text)
    throw new UsageError(`-${flag} needs a span such as 1h30m, got ${JSON.stringify(text)}`);
  return parts.reduce((sum, [, count, unit = ""]) => sum + Number(count) * (SECONDS[unit] ?? 0), 0);
}

function numberOf(name: string, text: string): number {
  const number = Number(text);
  if (text === "" || !Number.isFinite(number) || number < 0) {
    throw new UsageError(`-${name} needs a number, got ${JSON.stringify(text)}`);
  }
  return number;
}
