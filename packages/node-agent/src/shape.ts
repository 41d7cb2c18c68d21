// Checks that JSON from another service has the types that the code relies on. Unchecked, a wrong type would travel on
// into a timer, a node attribute or a task's state, and fail there.
import * as v from "valibot";

export type Shape<T> = v.GenericSchema<T, unknown>;

const NAME_CHARS_MAX = 1024;

/** Returns the value unchanged. The error names the field, and never quotes its value, which may be a secret. */
export function checked<T>(shape: Shape<T>, value: unknown, subject = "the body"): T {
  const [issue] = v.safeParse(shape, value, { abortEarly: true, message: describe }).issues ?? [];
  if (issue === undefined) return value as T;
  throw new Error(`unexpected reply: ${v.getDotPath(issue) ?? subject} is ${issue.message}`);
}

function describe({ input, type }: v.BaseIssue<unknown>): string {
  return input === undefined ? "missing" : `not of type ${type}`;
}

function check<T>(expected: string, holds: (value: unknown) => boolean): v.GenericSchema<T> {
  return v.custom<T>(holds, `not ${expected}`);
}

export const number: Shape<number> = check<number>("a number", Number.isFinite);
export const int32: Shape<number> = check<number>(
  "a 32-bit integer",
  (it) => typeof it === "number" && (it | 0) === it,
);
export const count: Shape<number> = check<number>(
  "a whole number",
  (it) => Number.isSafeInteger(it) && Number(it) >= 0,
);
/** Short enough to be stored in the region's state. */
export const name: Shape<string> = check<string>(
  "a short string",
  (it) => typeof it === "string" && it.length <= NAME_CHARS_MAX && it.isWellFormed(),
);
/** An ID or a token: not empty, and valid in a request line, a header and an environment variable. */
export const id: Shape<string> = check<string>(
  "an identifier",
  (it) => typeof it === "string" && /^[!-~]{1,16384}$/.test(it),
);

/** Valibot's `object` and `record` also accept an array. */
function anyObject<T>(): v.GenericSchema<T> {
  return check<T>("an object", (it) => typeof it === "object" && it !== null && !Array.isArray(it));
}

/** Fields that are not listed may be anything. */
export function object<F extends v.ObjectEntries>(fields: F): Shape<v.InferInput<v.ObjectSchema<F, undefined>>> {
  return v.pipe(anyObject<v.InferInput<v.ObjectSchema<F, undefined>>>(), v.object(fields));
}

/** Not `v.record`, which does not check the value of a key such as `constructor`. */
export function map<T>(item: Shape<T>): Shape<Readonly<Record<string, T>>> {
  return v.pipe(anyObject<Record<string, T>>(), v.transform(Object.values), v.array(item));
}
