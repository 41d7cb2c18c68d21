import type { Located } from "./schema/scenario.ts";

/** Also of `Promise.any` and of a failed connection to several addresses, whose own messages say nothing. */
export function messageOf(error: unknown): string {
  if (error instanceof AggregateError) return [...new Set(error.errors.map(messageOf))].join("; ");
  return error instanceof Error ? error.message : String(error);
}

/** The error with the part of the scenario that it is about. */
export function errorIn({ origin }: Located, subject: string, cause: unknown): Error {
  return new Error(`${origin === undefined ? "" : `${origin}: `}${subject}: ${messageOf(cause)}`, { cause });
}

export function about<T>(item: Located, subject: string, action: () => T): T {
  try {
    return action();
  } catch (error) {
    throw errorIn(item, subject, error);
  }
}

export function requireOne(choices: string, ...values: readonly unknown[]): void {
  if (values.filter((it) => it !== undefined).length !== 1) throw new Error(`requires exactly one of ${choices}`);
}

export function requireKnown(noun: string, name: string | undefined, known: readonly string[]): void {
  if (name === undefined || known.includes(name)) return;
  const expected = known.length === 0 ? "none is defined" : `expected one of ${[...new Set(known)].join(", ")}`;
  throw new Error(`unknown ${noun} ${name}: ${expected}`);
}
