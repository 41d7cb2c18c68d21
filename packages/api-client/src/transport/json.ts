// JSON whose 64-bit integers stay exact. Node 20 can neither see a number's text in a reviver nor write raw JSON, so
// such integers cross `JSON.parse` and `JSON.stringify` as marked strings.
//
// Only times are bigints, where the route's layout says so. A bigint for every 64-bit field would make users convert
// each index and duration, and deciding by the digits would give one field two types. The cost is that `JSON.stringify`
// throws on most responses. For `lossless-json`, see `model/src/json/json-numbers.ts`.
import { own, setOwn } from "@steppe/proto/own";

/** How a value differs from plain JSON. `time` is always a `bigint`, and `any` is free-form. A list has its items' layout. */
export type Layout = "time" | "any" | ObjectLayout;

interface ObjectLayout {
  readonly fields?: Readonly<Record<string, Layout>>;
  /** Of each value of a map. */
  readonly values?: Layout;
  /** What Steppe sends for the fields that Nomad omits, or sends as null, when they are empty. */
  readonly empty?: Readonly<Record<string, unknown>>;
}

/** Random, so that no user's text begins with it. */
const MARK = `${Math.random().toString(36).slice(2)}${Math.random().toString(36).slice(2)}:`;
const MARKED = new RegExp(`"${MARK}(-?\\d+)"`, "g");

/** A long integer in the place of a value, or text that looks like one. Every integer of up to 15 digits is safe. */
const LONG = /(?<![\d.eE+-])-?[1-9]\d{15,19}(?=\s*(?:[,\]}]|$))/g;
const KEY_END = /\w":/;
const [QUOTE, BACKSLASH] = [0x22, 0x5c];

/** The digits of an object's fields that a `number` has rounded, such as Go's longest duration. A spread copies them. */
const DIGITS = Symbol("digits");

type Container = Record<string, unknown> & { [DIGITS]?: Record<string, string> };

/** Like `JSON.parse`, with a `bigint` for each integer that a `number` would round. */
export function parse(text: string): unknown {
  return decode(text, "any");
}

/** Like `JSON.parse`, with each integer and each empty field as the layout says. */
export function decode(text: string, layout: Layout | undefined): unknown {
  let [marks, scanned, isInString, looksEverywhere] = [0, 0, false, false];
  const mark = (digits: string, offset: number): string => {
    // A quote after a letter can only end a string, so the text before such a key need not be scanned.
    if (KEY_END.test(text.slice(offset - 3, offset))) [scanned, isInString] = [offset, false];
    // A pattern for whole strings overflows the stack.
    for (; scanned < offset; scanned++) {
      const code = text.charCodeAt(scanned);
      if (code === QUOTE) isInString = !isInString;
      else if (code === BACKSLASH) scanned++;
    }
    if (isInString) return digits;
    marks++;
    return `"${MARK}${digits}"`;
  };
  const visit = (parent: Container, key: string, layout: Layout | undefined): void => {
    const value = own(parent, key);
    if (typeof value === "number") {
      if (layout === "time" && Number.isInteger(value)) setOwn(parent, key, BigInt(value));
    } else if (typeof value === "string") {
      if (!value.startsWith(MARK)) return;
      marks--;
      const digits = value.slice(MARK.length);
      const integer = layout === "time" || (layout === "any" && isRounded(digits)) ? BigInt(digits) : Number(digits);
      setOwn(parent, key, integer);
      if (String(integer) !== digits) parent[DIGITS] = { ...parent[DIGITS], [key]: digits };
    } else if (value !== null && typeof value === "object" && (marks > 0 || (layout && layout !== "any"))) {
      visitAll(value as Container, layout);
    }
  };
  const visitAll = (parent: Container, layout: Layout | undefined): void => {
    const isObject = typeof layout === "object" && !Array.isArray(parent);
    const { fields, values, empty }: ObjectLayout = isObject ? layout : {};
    for (const key in empty) if (own(parent, key) == null) setOwn(parent, key, own(empty, key));
    for (const key of Object.keys(isObject && !values && !looksEverywhere ? (fields ?? {}) : parent)) {
      visit(parent, key, !isObject ? layout : (own(fields, key) ?? values));
    }
  };
  const root = { value: JSON.parse(text.replace(LONG, mark)) };
  visit(root, "value", layout);
  // Nearly all long integers are times, which the layout leads to.
  looksEverywhere = marks > 0;
  if (looksEverywhere) visit(root, "value", layout);
  return root.value;
}

/** A long duration such as a year is exact as a `number`, and prints with the same digits. */
function isRounded(token: string): boolean {
  const number = Number(token);
  return String(number) !== token || BigInt(number) !== BigInt(token);
}

/** Like `JSON.stringify`, but writes a `bigint` as a number, with all its digits. */
export function stringify(value: unknown, indent?: number): string {
  function marked(this: Container, key: string, it: unknown): unknown {
    const digits = own(this[DIGITS], key);
    if (digits !== undefined && Number(digits) === it) return `${MARK}${digits}`;
    return typeof it === "bigint" ? `${MARK}${it}` : it;
  }
  return JSON.stringify(value, marked, indent)?.replace(MARKED, "$1");
}
