// Checks that JSON from another service has the types that the code relies on. Unchecked, a wrong type would travel on
// into a timer, a node attribute or a task's state, and fail there.
import { own } from "@steppe/model";

/** Returns the value unchanged, or throws an error that names the field. */
export type Shape<T> = (value: unknown, field?: string) => T;

const NAME_CHARS_MAX = 1024;

function check<T>(expected: string, holds: (value: unknown) => boolean): Shape<T> {
  return (value, field = "") => {
    if (holds(value)) return value as T;
    throw new Error(`unexpected reply: ${field.replace(/^\./, "") || "the body"} is not ${expected}`);
  };
}

export const anything: Shape<unknown> = (value) => value;
export const boolean: Shape<boolean> = check("a boolean", (it) => typeof it === "boolean");
export const number: Shape<number> = check("a number", Number.isFinite);
export const int32: Shape<number> = check("a 32-bit integer", (it) => typeof it === "number" && (it | 0) === it);
export const count: Shape<number> = check("a whole number", (it) => Number.isSafeInteger(it) && Number(it) >= 0);
export const string: Shape<string> = check("a string", (it) => typeof it === "string");
/** Short enough to be stored in the region's state. */
export const name: Shape<string> = check(
  "a short string",
  (it) => typeof it === "string" && it.length <= NAME_CHARS_MAX && it.isWellFormed(),
);
/** An ID or a token: not empty, and valid in a request line, a header and an environment variable. */
export const id: Shape<string> = check("an identifier", (it) => typeof it === "string" && /^[!-~]{1,16384}$/.test(it));

const anyArray: Shape<readonly unknown[]> = check("an array", Array.isArray);
const anyObject: Shape<Readonly<Record<string, unknown>>> = check(
  "an object",
  (it) => typeof it === "object" && it !== null && !Array.isArray(it),
);

/** Also accepts a missing value or null, because Go encodes nil slices and maps as null. */
export function optional<T>(shape: Shape<T>): Shape<T | null | undefined> {
  return (value, field) => (value === undefined || value === null ? value : shape(value, field));
}

export function array<T>(item: Shape<T>): Shape<readonly T[]> {
  return (value, field = "") => {
    for (const it of anyArray(value, field)) item(it, `${field}[]`);
    return value as readonly T[];
  };
}

export function map<T>(item: Shape<T>): Shape<Readonly<Record<string, T>>> {
  return (value, field = "") => {
    for (const it of Object.values(anyObject(value, field))) item(it, `${field}.*`);
    return value as Readonly<Record<string, T>>;
  };
}

/** Fields that are not listed may be anything. */
export function object<T>(fields: { readonly [K in keyof T]: Shape<T[K]> }): Shape<Readonly<T>> {
  const shapes = Object.entries<Shape<unknown>>(fields);
  return (value, field = "") => {
    const found = anyObject(value, field);
    for (const [key, shape] of shapes) shape(own(found, key), `${field}.${key}`);
    return value as T;
  };
}
