import { isDeepStrictEqual } from "node:util";
import { listOf, mapOf, textOf, wholeOf } from "../functions/arguments.ts";
import { countOf, mergeInto } from "../functions/general.ts";
import { type Functions, goString, isTrue, sortedEntries } from "../index.ts";

const has = (item: unknown, list: unknown): boolean => listOf(list).some((it) => isDeepStrictEqual(it, item));
const append = (list: unknown, item: unknown): unknown[] => [...listOf(list), item];
const numbered = (parts: readonly string[]): Map<string, string> => new Map(parts.map((it, n) => [`_${n}`, it]));
const textsOf = (list: unknown): string[] => [list].flat().flatMap((it) => (it === undefined ? [] : goString(it)));

export const LISTS: Functions = {
  append,
  push: append,
  chunk: (size, list) => {
    const length = Math.max(1, Number(wholeOf(size)));
    return listOf(list).flatMap((_, n, all) => (n % length === 0 ? [all.slice(n, n + length)] : []));
  },
  compact: (list) => listOf(list).filter(isTrue),
  concat: (...lists) => lists.flatMap(listOf),
  first: (list) => listOf(list)[0],
  has,
  initial: (list) => listOf(list).slice(0, -1),
  join: (separator, list) => textsOf(list).join(textOf(separator)),
  last: (list) => listOf(list).at(-1),
  list: (...items) => items,
  tuple: (...items) => items,
  prepend: (list, item) => [item, ...listOf(list)],
  rest: (list) => listOf(list).slice(1),
  reverse: (list) => listOf(list).toReversed(),
  seq: (...bounds) => {
    const numbers = bounds.map(wholeOf);
    const [from = 1n, to = 0n] = [numbers.length > 1 ? numbers[0] : 1n, numbers.at(-1)];
    const direction = to < from ? -1n : 1n;
    return steps(from, to + direction, numbers.length === 3 ? (numbers[1] ?? 0n) : direction).join(" ");
  },
  slice: (list, from = 0n, to?: unknown) =>
    listOf(list).slice(Number(wholeOf(from)), to === undefined ? undefined : Number(wholeOf(to))),
  sortAlpha: (list) => textsOf(list).sort(),
  split: (separator, text) => numbered(textOf(text).split(textOf(separator))),
  splitList: (separator, text) => textOf(text).split(textOf(separator)),
  splitn: (separator, most, text) => {
    const [parts, last] = [textOf(text).split(textOf(separator)), Number(wholeOf(most)) - 1];
    if (last < -1 || last >= parts.length) return numbered(parts);
    return numbered(last < 0 ? [] : [...parts.slice(0, last), parts.slice(last).join(textOf(separator))]);
  },
  toStrings: textsOf,
  uniq: (list) => listOf(list).filter((item, i, all) => !has(item, all.slice(0, i))),
  until: (end) => steps(0n, wholeOf(end), wholeOf(end) < 0n ? -1n : 1n),
  untilStep: (from, to, step) => steps(wholeOf(from), wholeOf(to), wholeOf(step)),
  without: (list, ...items) => listOf(list).filter((item) => !has(item, items)),
};

/** Without `to` itself. */
function steps(from: bigint, to: bigint, step: bigint): bigint[] {
  if (step === 0n) return [];
  const length = countOf((to - from + step + (step > 0n ? -1n : 1n)) / step);
  return Array.from({ length }, (_, n) => from + BigInt(n) * step);
}

export const MAPS: Functions = {
  deepCopy: copied,
  deepEqual: (a, b) => isDeepStrictEqual(a, b),
  dict: (...parts) =>
    new Map(
      parts.flatMap((key, n) => (n % 2 === 0 ? [[goString(key), n + 1 < parts.length ? parts[n + 1] : ""]] : [])),
    ),
  dig: (...args) => {
    const found = args.slice(0, -2).reduce((map, key) => mapOf(map).get(textOf(key)), args.at(-1));
    return found ?? args.at(-2);
  },
  get: (map, key) => mapOf(map).get(textOf(key)) ?? "",
  hasKey: (map, key) => mapOf(map).has(textOf(key)),
  keys: (...maps) => maps.flatMap((map) => sortedEntries(mapOf(map)).map(([key]) => key)),
  merge: (...maps) => maps.reduce((target, source) => mergeInto(target, source, false)),
  mergeOverwrite: (...maps) => maps.reduce((target, source) => mergeInto(target, source, true)),
  omit: (map, ...keys) => new Map([...mapOf(map)].filter(([key]) => !keys.includes(key))),
  pick: (map, ...keys) => new Map([...mapOf(map)].filter(([key]) => keys.includes(key))),
  pluck: (key, ...maps) => maps.map(mapOf).flatMap((map) => (map.has(textOf(key)) ? [map.get(textOf(key))] : [])),
  set: (map, key, value) => (mapOf(map) as Map<string, unknown>).set(textOf(key), value),
  unset: (map, key) => {
    (mapOf(map) as Map<string, unknown>).delete(textOf(key));
    return map;
  },
  values: (map) => sortedEntries(mapOf(map)).map(([, value]) => value),
};

function copied(value: unknown): unknown {
  if (value instanceof Map) return new Map([...value].map(([key, item]) => [key, copied(item)]));
  return Array.isArray(value) ? value.map(copied) : value;
}
