// The functions that Go gives every template. `and` and `or` are the evaluator's, which leaves out what does not matter.
import { bytesOf, textOfBytes } from "./bytes.ts";
import type { Functions } from "./errors.ts";
import { sprintf } from "./format.ts";
import { compare, GoMap, goString, isEqual, isTrue, kindOf } from "./value.ts";

const HTML: Readonly<Record<string, string>> = {
  "\0": "�",
  '"': "&#34;",
  "'": "&#39;",
  "&": "&amp;",
  "<": "&lt;",
  ">": "&gt;",
};

export const BUILTINS: Functions = {
  and: isTrue,
  or: isTrue,
  not: (value) => !isTrue(value),
  eq: (first, ...others) => {
    if (others.length === 0) throw new Error("missing argument for comparison");
    return others.some((other) => isEqual(first, other));
  },
  ne: (a, b) => !isEqual(a, b),
  lt: (a, b) => compare(a, b) < 0,
  le: (a, b) => compare(a, b) <= 0,
  gt: (a, b) => compare(a, b) > 0,
  ge: (a, b) => compare(a, b) >= 0,
  len: (value) => {
    if (typeof value === "string") return BigInt(bytesOf(value).length);
    if (Array.isArray(value)) return BigInt(value.length);
    if (value instanceof Map) return BigInt(value.size);
    throw new Error(`len of type ${kindOf(value)}`);
  },
  index: (value, ...keys) => keys.reduce(indexed, value),
  slice: (value, ...indexes) => {
    if (typeof value !== "string" && !Array.isArray(value))
      throw new Error(`can't slice item of type ${kindOf(value)}`);
    const items = typeof value === "string" ? bytesOf(value) : value;
    if (indexes.length > (items === value ? 3 : 2)) throw new Error(`too many slice indexes: ${indexes.length}`);
    const [begin = 0, end = items.length, capacity = items.length] = indexes.map(positionOf);
    if (!(begin >= 0 && begin <= end && end <= capacity && capacity <= items.length))
      throw new Error("index out of range");
    return Array.isArray(items) ? items.slice(begin, end) : textOfBytes(items.subarray(begin, end));
  },
  call: (made, ...args) => {
    if (typeof made !== "function") throw new Error("call of non-function");
    return made(...args);
  },
  print: (...args) => joined(args, false),
  println: (...args) => `${joined(args, true)}\n`,
  printf: (format, ...args) => {
    if (!["string", "struct"].includes(kindOf(format))) throw new Error(`expected string; found ${goString(format)}`);
    return sprintf(goString(format), args);
  },
  html: (...args) => joined(args, false).replace(/["'&<>\0]/g, (mark) => HTML[mark] ?? mark),
  js: (...args) =>
    joined(args, false)
      .replace(/[\\'"]/g, "\\$&")
      .replace(/[<>&=\p{Cc}\u2028\u2029]/gu, escaped),
  urlquery: (...args) =>
    bytesOf(joined(args, false))
      .toString("latin1")
      .replace(/[^\w.~-]/g, (mark) => (mark === " " ? "+" : percent(mark))),
};

function indexed(value: unknown, key: unknown): unknown {
  if (value instanceof Map) {
    const [first = key] = value.keys();
    const isKey = kindOf(key) === kindOf(first) || [...value.keys()].some((it) => kindOf(it) === kindOf(key));
    if (!isKey) throw new Error(`value has type ${kindOf(key)}; should be ${kindOf(first)}`);
    return value.has(key) ? value.get(key) : value instanceof GoMap ? value.zero : undefined;
  }
  if (!Array.isArray(value) && typeof value !== "string") throw new Error(`can't index item of type ${kindOf(value)}`);
  const [items, at] = [typeof value === "string" ? bytesOf(value) : value, positionOf(key)];
  if (at < 0 || at >= items.length) throw new Error(`index out of range: ${at}`);
  return typeof value === "string" ? BigInt(items[at]) : items[at];
}

function positionOf(index: unknown): number {
  if (typeof index !== "bigint") throw new Error(`cannot index slice/array with type ${kindOf(index)}`);
  return Number(index);
}

/** Go puts a space between two that are no strings. */
function joined(args: readonly unknown[], always: boolean): string {
  return args
    .map((arg, i) => {
      const apart = i > 0 && (always || (typeof arg !== "string" && typeof args[i - 1] !== "string"));
      return (apart ? " " : "") + goString(arg);
    })
    .join("");
}

function escaped(mark: string): string {
  return `\\u${mark.charCodeAt(0).toString(16).toUpperCase().padStart(4, "0")}`;
}

function percent(mark: string): string {
  return `%${mark.charCodeAt(0).toString(16).toUpperCase().padStart(2, "0")}`;
}
