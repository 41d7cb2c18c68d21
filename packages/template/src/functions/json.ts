// Between template values and the JSON, YAML and TOML that they are read from and written as.

import { parse, Scalar, stringify } from "yaml";
import { floatText, goString, kindOf, STRING, sortedEntries } from "../index.ts";

/** Of a struct that prints as text: what stands for it in JSON, if not that text. */
export const AS_JSON = Symbol("MarshalJSON");

/** Numbers are floats, as Go reads JSON; `ints`: whole ones are integers, as it reads YAML. */
export function fromPlain(value: unknown, ints = false): unknown {
  if (Array.isArray(value)) return value.map((item) => fromPlain(item, ints));
  if (typeof value === "number") return ints && Number.isInteger(value) ? BigInt(value) : value;
  if (typeof value !== "object" || value === null) return value ?? undefined;
  const entries = value instanceof Map ? [...value] : Object.entries(value);
  return new Map(entries.map(([key, item]) => [key, fromPlain(item, ints)]));
}

type Entries = readonly (readonly [string, unknown])[];

/** Of a map or a struct, in the order in which Go writes them. Objects would put keys such as "10" first. */
function entriesOf(value: unknown): Entries | undefined {
  if (value instanceof Map) return sortedEntries(value).map(([key, item]) => [goString(key), item]);
  if (kindOf(value) !== "struct" || STRING in (value as object)) return undefined;
  return Object.entries(value as object).filter(([, item]) => typeof item !== "function");
}

export function toJson(value: unknown, indent = "", escapes = true): string {
  const write = (it: unknown, margin: string): string => {
    const [entries, inner] = [entriesOf(it), margin + indent];
    const items = Array.isArray(it)
      ? it.map((item) => write(item, inner))
      : entries?.map(([key, item]) => `${write(key, inner)}:${indent && " "}${write(item, inner)}`);
    if (items === undefined) return jsonScalar(it);
    const body = indent === "" || items.length === 0 ? items.join() : `${inner}${items.join(`,${inner}`)}${margin}`;
    return entries === undefined ? `[${body}]` : `{${body}}`;
  };
  const marks = escapes ? /[<>&\u2028\u2029]/g : /[\u2028\u2029]/g;
  return write(value, "\n").replace(marks, (mark) => `\\u${mark.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

function jsonScalar(value: unknown): string {
  if (value === undefined || value === null) return "null";
  if (typeof value === "object" && AS_JSON in value) return jsonScalar(value[AS_JSON]);
  return ["string", "struct"].includes(kindOf(value)) ? JSON.stringify(goString(value).toWellFormed()) : String(value);
}

export function fromJson(text: string): unknown {
  return text === "" ? new Map() : fromPlain(JSON.parse(text));
}

/** As Go's library: version 1.1, in which `on` and `no` are booleans. */
export function toYaml(value: unknown): string {
  const options = { version: "1.1", lineWidth: 0, indentSeq: false, aliasDuplicateObjects: false } as const;
  return stringify(forYaml(value), {
    ...options,
    customTags: (tags) => [YAML_FLOAT, ...tags.filter((it) => !tagName(it).endsWith(":omap"))],
  }).trim();
}

const YAML_FLOAT = {
  tag: "tag:yaml.org,2002:float",
  default: true,
  identify: (value: unknown) => typeof value === "number",
  resolve: Number,
  stringify: ({ value }: Scalar) => floatText(value as number),
};

function forYaml(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(forYaml);
  const entries = entriesOf(value)?.map(([key, item]) => [key, forYaml(item)] as const);
  if (entries === undefined)
    return ["string", "struct"].includes(kindOf(value)) ? yamlText(goString(value)) : (value ?? null);
  if (!(value instanceof Map)) return new Map(entries.map(([key, item]) => [key.toLowerCase(), item]));
  // Go's library orders the numbers in keys by their value.
  const padded = (key: string) => key.replace(/\d+/g, (digits) => digits.padStart(20, "0"));
  return new Map(entries.toSorted(([a], [b]) => (padded(a) < padded(b) ? -1 : 1)));
}

/** Go's library uses single quotes where the syntax needs quotes, and double ones where only the type does. */
function yamlText(text: string): Scalar {
  const hasSyntax = /^[\s,[\]{}#&*!|>'"%@`]|^[-?:](\s|$)|:(\s|$)|\s#|\s$|^(---|\.\.\.)/.test(text);
  const scalar = new Scalar(text);
  if (hasSyntax && !/\p{Cc}/u.test(text)) scalar.type = Scalar.QUOTE_SINGLE;
  return scalar;
}

export function fromYaml(text: string): unknown {
  const options = {
    version: "1.1",
    maxAliasCount: 100,
    logLevel: "silent",
    intAsBigInt: true,
    mapAsMap: true,
  } as const;
  const withoutTimes = (tags: unknown[]) => tags.filter((it) => !/^TIME|timestamp/.test(tagName(it))) as never;
  return text === "" ? new Map() : fromPlain(parse(text, { ...options, customTags: withoutTimes }));
}

/** Go's library leaves dates and times of day as text. */
function tagName(tag: unknown): string {
  const { format = "", tag: name = "" } = tag as { readonly format?: string; readonly tag?: string };
  return format + name;
}

export function toToml(value: unknown): string {
  const entries = entriesOf(value);
  if (entries === undefined) throw new Error("the top-level value must be a map to encode as TOML");
  return tomlTable(entries, []).trim();
}

function tomlTable(entries: Entries, path: readonly string[]): string {
  const margin = "  ".repeat(path.length);
  const isTable = (it: unknown) => entriesOf(it) !== undefined;
  const isNested = (it: unknown) => isTable(it) || (Array.isArray(it) && it.length > 0 && it.every(isTable));
  const present = entries.filter(([, item]) => item !== undefined && item !== null);
  const plain = present.filter(([, item]) => !isNested(item)).map((it) => `${margin}${tomlPair(it)}\n`);
  const nested = present.flatMap(([key, item]) => {
    if (!isNested(item)) return [];
    const inner = [...path, tomlKey(key)];
    const name = inner.join(".");
    const head = Array.isArray(item)
      ? `\n${margin}[[${name}]]\n`
      : `${path.length === 0 ? "\n" : ""}${margin}[${name}]\n`;
    return [item].flat().map((it) => head + tomlTable(entriesOf(it) ?? [], inner));
  });
  return [...plain, ...nested].join("");
}

const tomlKey = (key: string): string => (/^[\w-]+$/.test(key) ? key : jsonScalar(key));

function tomlPair([key, item]: Entries[number]): string {
  const write = (it: unknown): string => {
    if (Array.isArray(it)) return `[${it.map(write).join(", ")}]`;
    const entries = entriesOf(it);
    if (entries !== undefined) return `{${entries.map(tomlPair).join(", ")}}`;
    return typeof it === "number" ? floatText(it).replace(/^-?\d+$/, "$&.0") : jsonScalar(it);
  };
  return `${tomlKey(key)} = ${write(item)}`;
}
