import { own } from "@steppe/model";
import {
  describe,
  distinct,
  equal,
  isList,
  isObject,
  sortedKeys,
  toInteger,
  toList,
  toNumber,
  toObject,
  toText,
  type Value,
  ValueSet,
} from "../value.ts";
import { type FunctionTable, MANY, refuse, taking } from "./function.ts";
import { lengthOf } from "./text.ts";

// A range is made before anyone can look at it; a hundred thousand items is beyond any job file.
const RANGE_LENGTH_MAX = 100_000;

export const COLLECTION_FUNCTIONS: FunctionTable = {
  length: taking(1, 1, (value = null) => {
    if (isList(value)) return value.length;
    if (isObject(value)) return Object.keys(value).length;
    return typeof value === "string"
      ? lengthOf(value)
      : refuse(`expected a list, an object or a string, got ${describe(value)}`);
  }),
  concat: taking(1, MANY, (...lists) => lists.flatMap((list) => [...toList(list)])),
  contains: taking(2, 2, (list = null, value = null) => toList(list).some((item) => equal(item, value))),
  distinct: taking(1, 1, (list = null) => distinct(toList(list))),
  toset: taking(1, 1, (list = null) => distinct(toList(list)).toSorted(order)),
  flatten: taking(1, 1, (list = null) => flatten(toList(list))),
  // Of a text in Nomad, of a list in Terraform.
  reverse: taking(1, 1, (value = null) => (isList(value) ? value.toReversed() : [...toText(value)].reverse().join(""))),
  sort: taking(1, 1, (list = null) => toList(list).map(toText).sort()),
  element: taking(2, 2, (list = null, index = null) => {
    const items = toList(list);
    if (items.length === 0) return refuse("the list is empty");
    // Wraps round; negative indexes too.
    return items[((toInteger(index) % items.length) + items.length) % items.length] ?? null;
  }),
  slice: taking(3, 3, (list = null, start = null, end = null) => {
    const [items, from, to] = [toList(list), toInteger(start), toInteger(end)];
    if (from < 0 || to < from || to > items.length)
      return refuse(`range ${from} to ${to} is invalid for a list of length ${items.length}`);
    return items.slice(from, to);
  }),
  range: taking(1, 3, range),
  coalesce: taking(1, MANY, (...values) => values.find((value) => value !== null) ?? refuse("every argument is null")),
  merge: taking(0, MANY, (...objects) =>
    Object.fromEntries(objects.flatMap((each) => (each === null ? [] : Object.entries(toObject(each))))),
  ),
  keys: taking(1, 1, (object = null) => sortedKeys(toObject(object))),
  values: taking(1, 1, (object = null) =>
    sortedKeys(toObject(object)).map((key) => own(toObject(object), key) ?? null),
  ),
  lookup: taking(2, 3, (object = null, key = null, fallback) => {
    const name = toText(key);
    if (Object.hasOwn(toObject(object), name)) return own(toObject(object), name) ?? null;
    return fallback === undefined ? refuse(`the object has no key "${name}", and no default is given`) : fallback;
  }),
  chunklist: taking(2, 2, (list = null, size = null) => {
    const [items, step] = [toList(list), toInteger(size)];
    if (step < 1) return refuse("the size must be at least 1");
    return Array.from({ length: Math.ceil(items.length / step) }, (_, i) => items.slice(i * step, (i + 1) * step));
  }),
  coalescelist: taking(1, MANY, (...lists) => lists.map(toList).find((list) => list.length > 0) ?? []),
  compact: taking(1, 1, (list = null) => toList(list).filter((item) => item !== null && item !== "")),
  index: taking(2, 2, (list = null, value = null) => {
    const at = toList(list).findIndex((item) => equal(item, value));
    return at < 0 ? refuse("the value is not in the list") : at;
  }),
  setunion: taking(1, MANY, (...sets) => distinct(sets.flatMap((set) => [...toList(set)]))),
  setintersection: taking(1, MANY, (first = null, ...others) => {
    const sets = others.map((set) => new ValueSet(toList(set)));
    return distinct(toList(first)).filter((item) => sets.every((set) => set.has(item)));
  }),
  setsubtract: taking(2, 2, (set = null, without = null) => {
    const taken = new ValueSet(toList(without));
    return distinct(toList(set)).filter((item) => !taken.has(item));
  }),
  sethaselement: taking(2, 2, (set = null, value = null) => toList(set).some((item) => equal(item, value))),
  setproduct: taking(2, MANY, (...sets) => product(sets.map(toList))),
  zipmap: taking(2, 2, (names = null, values = null) => {
    const [keys, items] = [toList(names), toList(values)];
    if (keys.length !== items.length)
      return refuse(`the lists must have the same length, got ${keys.length} keys and ${items.length} values`);
    return Object.fromEntries(keys.map((key, i) => [toText(key), items[i] ?? null]));
  }),
  transpose: taking(1, 1, (map = null) => {
    const result = new Map<string, Value[]>();
    for (const key of sortedKeys(toObject(map))) {
      for (const item of toList(own(toObject(map), key) ?? [])) {
        const keys = result.get(toText(item));
        if (keys === undefined) result.set(toText(item), [key]);
        else keys.push(key);
      }
    }
    return Object.fromEntries(result);
  }),
  csvdecode: taking(1, 1, (text = null) => csv(toText(text))),
};

/** Numbers by size, strings by characters, other kinds as they came. */
function order(a: Value, b: Value): number {
  if (typeof a === "number" && typeof b === "number") return a - b;
  if (typeof a === "string" && typeof b === "string") return a < b ? -1 : Number(a > b);
  return 0;
}

function flatten(list: readonly Value[]): Value[] {
  return list.flatMap((item) => (isList(item) ? flatten(item) : [item]));
}

/** `range(limit)`, `range(start, limit)`, `range(start, limit, step)`; the limit itself is not in it. */
function range(first: Value = null, second?: Value, third?: Value): Value {
  const start = second === undefined ? 0 : toNumber(first);
  const limit = toNumber(second ?? first);
  const step = third === undefined ? (limit < start ? -1 : 1) : toNumber(third);
  if (step === 0 || (limit - start) * step < 0)
    return refuse("the step must be positive for an ascending range and negative for a descending one");
  const length = Math.ceil((limit - start) / step);
  if (length > RANGE_LENGTH_MAX) return refuse(`the result would have more than ${RANGE_LENGTH_MAX} items`);
  return Array.from({ length }, (_, i) => start + i * step);
}

/** Items of all its rows together. */
const PRODUCT_MAX = 1_000_000;

function product(sets: readonly (readonly Value[])[]): Value {
  const rows = sets.reduce((count, set) => count * set.length, 1);
  if (rows * sets.length > PRODUCT_MAX) return refuse(`the result would have more than ${PRODUCT_MAX} items`);
  // The last set goes round fastest.
  const periods = sets.map((_, i) => sets.slice(i + 1).reduce((count, set) => count * set.length, 1));
  return Array.from({ length: rows }, (_, row) =>
    sets.map((set, i) => set[Math.floor(row / (periods[i] as number)) % set.length] ?? null),
  );
}

/** Rows by the names of the first one. Quoted fields may hold commas, quotes written twice, and lines. */
function csv(text: string): Value {
  const rows: string[][] = [[]];
  const field = /(?:"((?:[^"]|"")*)"|([^",\r\n]*))(,|\r?\n|$)/y;
  while (field.lastIndex < text.length) {
    const found = field.exec(text);
    if (found === null) return refuse("malformed CSV");
    const [, quoted, plain = "", end] = found;
    (rows.at(-1) as string[]).push(quoted === undefined ? plain : quoted.replaceAll('""', '"'));
    if (end === "," && field.lastIndex === text.length) (rows.at(-1) as string[]).push("");
    else if (end !== "," && field.lastIndex < text.length) rows.push([]);
  }
  const [names = [], ...records] = rows;
  if (records.some((record) => record.length !== names.length))
    return refuse("every row must have as many fields as the header row");
  return records.map((record) => Object.fromEntries(names.map((name, i) => [name, record[i] ?? ""])));
}
