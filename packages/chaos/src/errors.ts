import type { Located } from "./schema/scenario.ts";

/** Also unwraps an `AggregateError`, as from `Promise.any`, whose own message gives no reason. */
export function messageOf(error: unknown): string {
  if (error instanceof AggregateError) return [...new Set(error.errors.map(messageOf))].join("; ");
  return error instanceof Error ? error.message : String(error);
}

/** The error, prefixed with the position of the scenario's item and with `subject`. */
export function withContext({ origin }: Located, subject: string, cause: unknown): Error {
  return new Error(`${origin === undefined ? "" : `${origin}: `}${subject}: ${messageOf(cause)}`, { cause });
}

/** Applies `withContext` to whatever `action` throws or rejects with. */
export function inContext<T>(item: Located, subject: string, action: () => T): T {
  try {
    const result = action();
    return result instanceof Promise
      ? (result.catch((it) => Promise.reject(withContext(item, subject, it))) as T)
      : result;
  } catch (error) {
    throw withContext(item, subject, error);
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
