// Validates a driver's task or plugin options against a table. Typing is as weak as in Nomad: "80" is a number, and a
// block may be written as a block, a map or a list of one.

import { own, quote, setOwn } from "@steppe/model";
import { didYouMean } from "@steppe/model/did-you-mean";
import { DriverError } from "./driver.ts";

type Kind =
  | "string"
  | "number"
  | "bool"
  | "strings"
  | "map"
  | { readonly block: OptionTable }
  | { readonly blocks: OptionTable };

export interface OptionTable {
  readonly [name: string]: Kind;
}

type Value<K> = K extends "string"
  ? string
  : K extends "number"
    ? number
    : K extends "bool"
      ? boolean
      : K extends "strings"
        ? readonly string[]
        : K extends "map"
          ? Readonly<Record<string, string>>
          : K extends { readonly block: infer T extends OptionTable }
            ? Options<T>
            : K extends { readonly blocks: infer T extends OptionTable }
              ? readonly Options<T>[]
              : never;

export type Options<T extends OptionTable> = { readonly [N in keyof T]?: Value<T[N]> };

/** Throws `DriverError` for an unknown option or a wrong type. `where` names the enclosing block in the message. */
export function readOptions<T extends OptionTable>(given: unknown, table: T, where: string): Options<T> {
  if (!isRecord(given)) throw refusal(where, "a block", given);
  const result: Record<string, unknown> = {};
  for (const [name, value] of Object.entries(given)) {
    const kind = own<Kind>(table, name);
    if (kind === undefined)
      throw new DriverError(`${where} has no option ${quote(name)}${didYouMean(name, Object.keys(table))}`, false);
    if (value !== null && value !== undefined) setOwn(result, name, read(value, kind, `${where}.${name}`));
  }
  return result as Options<T>;
}

function read(value: unknown, kind: Kind, where: string): unknown {
  if (typeof kind === "object") {
    if ("blocks" in kind) return listOf(value).map((it) => readOptions(it, kind.blocks, where));
    const [only = {}, ...others] = listOf(value);
    if (others.length > 0) throw new DriverError(`${where} may be set only once`, false);
    return readOptions(only, kind.block, where);
  }
  switch (kind) {
    case "string":
      if (typeof value === "object") throw refusal(where, "a string", value);
      return String(value);
    case "number":
      if (typeof value === "object" || value === "" || Number.isNaN(Number(value))) {
        throw refusal(where, "a number", value);
      }
      return Number(value);
    case "bool":
      return readBool(value, where);
    case "strings":
      return listOf(value).map((it) => read(it, "string", where));
    case "map":
      return readMap(value, where);
  }
}

function readBool(value: unknown, where: string): boolean {
  const text = String(value).toLowerCase();
  if (text === "true" || text === "1") return true;
  if (text === "false" || text === "0") return false;
  throw refusal(where, "true or false", value);
}

function readMap(value: unknown, where: string): Readonly<Record<string, string>> {
  const pairs = listOf(value).flatMap((it) => {
    if (!isRecord(it)) throw refusal(where, "a map", it);
    return Object.entries(it).map(([key, text]) => [key, read(text, "string", `${where}.${key}`)] as const);
  });
  return Object.fromEntries(pairs) as Record<string, string>;
}

const listOf = (value: unknown): readonly unknown[] => (Array.isArray(value) ? value : [value]);

function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

function refusal(where: string, wanted: string, value: unknown): DriverError {
  return new DriverError(`${where} must be ${wanted}, not ${JSON.stringify(value)}`, false);
}
