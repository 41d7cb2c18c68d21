// The types of flags. A flag's parsing, the type of its value, its help and its completion follow from its declaration.
import { type Flag, type FlagTable, UsageError } from "./command-line.ts";

export const flag = {
  /** False by default. */
  switch: boolean(false),
  /** True by default. The description says what `-name=false` does. */
  negatable: boolean(true),
  /** A boolean that is undefined unless it is given. */
  toggle: boolean(undefined),
  text: valued((_, texts) => texts.at(-1)),
  number: valued(last(numberOf, undefined)),
  /** Repeatable. */
  texts: valued((_, texts) => texts),
  /** Repeatable, and split at commas. Not for paths, or for names that may contain one. */
  list: valued((_, texts): readonly string[] => texts.flatMap((text) => text.split(",")).filter((part) => part !== "")),
};

/** Lists these flags under a heading in the help. */
export function section<F extends FlagTable>(heading: string, flags: F): F {
  const entries = Object.entries(flags).map(([name, it]) => [name, { ...it, section: heading }]);
  return Object.fromEntries(entries) as F;
}

function boolean<D>(fallback: D): (description: string) => Flag<boolean | D> {
  return (description) => ({
    suffix: fallback ? "=false" : "",
    description,
    isBoolean: true,
    parse: last(truthOf, fallback),
  });
}

function valued<T>(parse: Flag<T>["parse"]): (placeholder: string, description: string) => Flag<T> {
  return (placeholder, description) => ({ suffix: ` ${placeholder}`, description, isBoolean: false, parse });
}

/** If a flag with a single value is repeated, the last one wins. */
function last<T, D>(parse: (name: string, text: string) => T, fallback: D): Flag<T | D>["parse"] {
  return (name, texts) => {
    const text = texts.at(-1);
    return text === undefined ? fallback : parse(name, text);
  };
}

function truthOf(name: string, text: string): boolean {
  if (!/^(1|0|t|f|true|false)$/i.test(text))
    throw new UsageError(`-${name} must be true or false, got ${JSON.stringify(text)}`);
  return /^(1|t)/i.test(text);
}

function numberOf(name: string, text: string): number {
  const number = Number(text);
  if (text === "" || !Number.isFinite(number) || number < 0) {
    throw new UsageError(`-${name} must be a non-negative number, got ${JSON.stringify(text)}`);
  }
  return number;
}
