// The functions of consul-template that work on their arguments alone.
import { createHmac, hash } from "node:crypto";
import { compileRegexp, type Regexp } from "@steppe/model";
import { compare, type Functions, goString, isEqual, isTrue, kindOf, sortedEntries, textOfBytes } from "../index.ts";
import { bufferOf, floatOf, listOf, mapOf, textOf, wholeOf } from "./arguments.ts";
import { formatGoTime, RFC3339 } from "./dates.ts";
import { fromJson, fromYaml, toJson, toToml, toYaml } from "./json.ts";

const BASE64 = /^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$/;

export function fromBase64(text: string): string {
  const joined = text.replace(/[\r\n]/g, "");
  if (!BASE64.test(joined)) throw new Error("illegal base64 data");
  return textOfBytes(Buffer.from(joined, "base64"));
}

/** Between the standard alphabet and that of URLs, either way. */
const swapAlphabet = (text: string): string => text.replace(/[-_+/]/g, (it) => "+/-_"["-_+/".indexOf(it)] ?? it);

export const TEXT_FUNCTIONS: Functions = {
  base64Decode: (text) => fromBase64(textOf(text)),
  base64Encode: (text) => bufferOf(text).toString("base64"),
  base64URLDecode: (text) => {
    // Go wants the padding, which tokens leave out.
    const standard = swapAlphabet(textOf(text).replace(/[\r\n]/g, ""));
    return fromBase64(standard.padEnd(Math.ceil(standard.length / 4) * 4, "="));
  },
  base64URLEncode: (text) => swapAlphabet(bufferOf(text).toString("base64")),
  hmacSHA256Hex: (message, key) => createHmac("sha256", bufferOf(key)).update(bufferOf(message)).digest("hex"),
  indent: (spaces, text) => indented(Number(wholeOf(spaces)), textOf(text)),
  join: (separator, list) => listOf(list).map(goString).join(textOf(separator)),
  md5sum: (text) => hash("md5", bufferOf(text)),
  regexMatch: (pattern, text) => regexp(textOf(pattern)).matches(textOf(text)),
  regexReplaceAll: (pattern, to, text) => regexp(textOf(pattern)).replaceAll(textOf(text), textOf(to)),
  replaceAll: replaced,
  sha256Hex: (text) => hash("sha256", bufferOf(text)),
  split: (separator, text) => {
    const trimmed = textOf(text).trim();
    return trimmed === "" ? [] : trimmed.split(textOf(separator));
  },
  splitToMap: (between, within, text) =>
    new Map(
      textOf(text)
        .trim()
        .split(textOf(between))
        .filter((pair) => pair.includes(textOf(within)))
        .map((pair) => {
          const at = pair.indexOf(textOf(within));
          return [pair.slice(0, at), pair.slice(at + textOf(within).length)];
        }),
    ),
  toLower: (text) => textOf(text).toLowerCase(),
  toTitle: (text) => titled(textOf(text)),
  toUpper: (text) => textOf(text).toUpperCase(),
  trim: (marks, text) => trimmed(textOf(text), textOf(marks)),
  trimPrefix: (prefix, text) => withoutPrefix(textOf(text), textOf(prefix)),
  trimSpace: (text) => textOf(text).trim(),
  trimSuffix: (suffix, text) => withoutSuffix(textOf(text), textOf(suffix)),
};

export const VALUE_FUNCTIONS: Functions = {
  contains: (value, list) => includes(list, value),
  containsAll: (wanted, list) => listOf(wanted).every((value) => includes(list, value)),
  containsAny: (wanted, list) => listOf(wanted).some((value) => includes(list, value)),
  containsNone: (wanted, list) => !listOf(wanted).some((value) => includes(list, value)),
  containsNotAll: (wanted, list) => !listOf(wanted).every((value) => includes(list, value)),
  explodeMap: (map) => exploded(sortedEntries(mapOf(map)) as [string, unknown][]),
  in: includes,
  loop: (first, second) => {
    const [from, to] = second === undefined ? [0n, wholeOf(first)] : [wholeOf(first), wholeOf(second)];
    return Array.from({ length: countOf(to - from) }, (_, i) => from + BigInt(i));
  },
  mergeMap: (target, source) => mergeInto(target, source, false),
  mergeMapWithOverride: (target, source) => mergeInto(target, source, true),
  parseBool: (text) => {
    if (/^(1|t|T|true|TRUE|True)$/.test(textOf(text))) return true;
    if (/^(0|f|F|false|FALSE|False|)$/.test(textOf(text))) return false;
    throw new Error(`parsing ${JSON.stringify(textOf(text))}: invalid syntax`);
  },
  parseFloat: (text) => (text === "" ? 0 : floatOf(text)),
  parseInt: (text) => (text === "" ? 0n : wholeOf(text)),
  parseUint: (text) => (text === "" ? 0n : wholeOf(text)),
  parseJSON: (text) => fromJson(textOf(text)),
  parseYAML: (text) => fromYaml(textOf(text)),
  toJSON: (value) => toJson(value),
  toJSONPretty: (value) => toJson(value, "  "),
  toTOML: toToml,
  toUnescapedJSON: (value) => toJson(value, "", false),
  toUnescapedJSONPretty: (value) => toJson(value, "  ", false),
  toYAML: toYaml,
};

/** Piped: `5 | subtract 2` is 3. */
export const MATH_FUNCTIONS: Functions = {
  add: (b, a) =>
    calculated(
      a,
      b,
      (x, y) => x + y,
      (x, y) => x + y,
    ),
  subtract: (b, a) =>
    calculated(
      a,
      b,
      (x, y) => x - y,
      (x, y) => x - y,
    ),
  multiply: (b, a) =>
    calculated(
      a,
      b,
      (x, y) => x * y,
      (x, y) => x * y,
    ),
  divide: (b, a) =>
    calculated(
      a,
      notZero(b),
      (x, y) => x / y,
      (x, y) => x / y,
    ),
  modulo: (b, a) => wholeOf(a) % wholeOf(notZero(b)),
  minimum: (b, a) => (floatOf(a) < floatOf(b) ? a : b),
  maximum: (b, a) => (floatOf(a) > floatOf(b) ? a : b),
};

export function timeFunctions(wallNs: () => number): Functions {
  return {
    timestamp: (layout = RFC3339) =>
      layout === "unix" ? String(Math.floor(wallNs() / 1e9)) : formatGoTime(textOf(layout), wallNs()),
  };
}

/** `a/b/c` as a map of maps. */
export function exploded(entries: readonly (readonly [string, unknown])[]): Map<string, unknown> {
  const top = new Map<string, unknown>();
  for (const [path, value] of entries) {
    const parts = path.split("/");
    const last = parts.pop() ?? "";
    let map = top;
    for (const part of parts) {
      const inner = map.get(part) ?? new Map<string, unknown>();
      if (!(inner instanceof Map)) throw new Error(`not a map: ${JSON.stringify(path)}: ${part} has a value`);
      map.set(part, inner);
      map = inner;
    }
    if (last !== "") map.set(last, value);
  }
  return top;
}

export function includes(list: unknown, value: unknown): boolean {
  if (typeof list === "string") return list.includes(textOf(value));
  return listOf(list).some((item) => kindOf(item) === kindOf(value) && isEqual(item, value));
}

const LOOP_MAX = 1_000_000;

export function countOf(count: bigint): number {
  if (count > LOOP_MAX) throw new Error(`the result would have more than ${LOOP_MAX} items`);
  return Math.max(0, Number(count));
}

export function indented(spaces: number, text: string): string {
  if (spaces < 0) throw new Error("indent value must be a positive integer");
  return text.replace(/(?<=^|\n)(?=[^\n])/g, " ".repeat(spaces));
}

export function regexp(pattern: string): Regexp {
  const compiled = compileRegexp(pattern);
  if ("error" in compiled) throw new Error(compiled.error);
  return compiled;
}

export function replaced(from: unknown, to: unknown, text: unknown): string {
  return textOf(text).replaceAll(textOf(from), () => textOf(to));
}

/** Changes `target`, and the maps in it. Without `overrides` only what it lacks or has empty is taken. */
export function mergeInto(target: unknown, source: unknown, overrides: boolean): Map<string, unknown> {
  const merged = mapOf(target) as Map<string, unknown>;
  for (const [key, value] of mapOf(source)) {
    const known = merged.get(key);
    if (known instanceof Map && value instanceof Map) mergeInto(known, value, overrides);
    else if (overrides || !isTrue(known)) merged.set(key, value);
  }
  return merged;
}

export function titled(text: string): string {
  return text.replace(
    /(^|[^\p{L}\p{N}_])(\p{Ll})/gu,
    (_, before: string, letter: string) => before + letter.toUpperCase(),
  );
}

export function trimmed(text: string, marks: string): string {
  const letters = [...text];
  const isMark = (letter: string | undefined) => letter !== undefined && marks.includes(letter);
  let [from, to] = [0, letters.length];
  while (from < to && isMark(letters[from])) from += 1;
  while (to > from && isMark(letters[to - 1])) to -= 1;
  return letters.slice(from, to).join("");
}

export function withoutPrefix(text: string, prefix: string): string {
  return text.startsWith(prefix) ? text.slice(prefix.length) : text;
}

export function withoutSuffix(text: string, suffix: string): string {
  return suffix !== "" && text.endsWith(suffix) ? text.slice(0, -suffix.length) : text;
}

function notZero(value: unknown): unknown {
  if (compare(floatOf(value), 0) === 0) throw new Error("division by zero");
  return value;
}

function calculated(
  a: unknown,
  b: unknown,
  whole: (x: bigint, y: bigint) => bigint,
  float: (x: number, y: number) => number,
): bigint | number {
  if (typeof a === "bigint" && typeof b === "bigint") return whole(a, b);
  return float(floatOf(a), floatOf(b));
}
