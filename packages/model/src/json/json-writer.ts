// JSON text of messages, as `json.ts` describes it: a function for each message, compiled from the schema.
import { own } from "@steppe/proto";
import type { FieldName, FieldSchema } from "@steppe/proto/schema";
import { formatTime } from "../time.ts";
import { bareList, fieldsOf } from "./json-fields.ts";

// Where the API's JSON departs from "what is absent is null". Named `<message>.<field>`.

/** Left out altogether when not set: a list shows them only to those who asked. */
export const LEFT_OUT_WHEN_UNSET: ReadonlySet<string> = new Set([
  "AllocListStub.AllocatedResources",
  "JobListStub.Meta",
  "NodeListStub.Attributes",
  "NodeListStub.NodeResources",
  "NodeListStub.ReservedResources",
]);

/** Entries of these maps are null when this field of theirs is empty: a task without a hook is a main task. */
export const NULL_ENTRY_WITHOUT: Readonly<Record<string, FieldName>> = {
  "AllocatedResources.TaskLifecycles": "Hook",
};

function isUnset(value: unknown): boolean {
  if (value === undefined || value === "") return true;
  return typeof value === "object" && value !== null && Object.keys(value).length === 0;
}

type Fields = Record<string, unknown>;
export type Write = (value: unknown) => string;

const writers = new Map<string, Write>();

/** What writes a message; "null" for none. */
export function writer(message: string): Write {
  const known = writers.get(message);
  if (known !== undefined) return known;
  const fields = fieldsOf(message).filter((field) => field.oneof === undefined);
  const bare = bareList(fields);
  const made = bare === undefined ? messageWriter(message, fields) : listInItsPlace(bare);
  writers.set(message, made);
  return made;
}

function listInItsPlace(field: FieldSchema): Write {
  const write = fieldWriter(field);
  return (value) => write((value as { Values: unknown }).Values);
}

/**
 * One expression that joins all fields, so that each is read by its own name: a loop over a table of names and
 * writers takes two to three times as long. The source is made of names of the contract only.
 */
function messageWriter(message: string, fields: readonly FieldSchema[]): Write {
  const writes = fields.map((field) => fieldWriter(field, NULL_ENTRY_WITHOUT[`${message}.${field.name}`]));
  const parts = fields.map((field, i) => {
    const written = fieldSource(field, `${i === 0 ? "{" : ","}"${field.name}":`, `writes[${i}]`);
    const mayBeLeftOut = LEFT_OUT_WHEN_UNSET.has(`${message}.${field.name}`);
    if (mayBeLeftOut && i === 0) throw new Error(`${message}.${field.name}: the first field is always written`);
    return `(it = value.${field.name}, ${mayBeLeftOut ? 'isUnset(it) ? "" : ' : ""}${written})`;
  });
  const body = `let it; return value === undefined || value === null ? "null" : ${parts.join(" + ") || '"{"'} + "}";`;
  return new Function("writes", "isUnset", "number", `return (value) => { ${body} };`)(writes, isUnset, number);
}

/**
 * The expression for `label` and the field's value `it`. Most fields are empty, and each of those is one constant:
 * joining pieces takes most of a writer's time.
 */
function fieldSource({ kind, shape, optional }: FieldSchema, label: string, write: string): string {
  const [unset, any] = [`it === undefined ? '${label}null' : `, `'${label}' + ${write}(it)`];
  if (shape === "list") return `it === undefined || it.length === 0 ? '${label}null' : ${any}`;
  if (shape === "map") return any;
  switch (kind) {
    case "string":
      return `${unset}it === "" ? '${label}""' : ${any}`;
    case "bool":
      return `${unset}it ? '${label}true' : '${label}false'`;
    case "bytes":
    case "time":
      return any;
    case "struct":
    case "value":
    case "message":
      return `${unset}${any}`;
    default:
      return `${optional ? unset : ""}it === 0 ? '${label}0' : '${label}' + number(it)`;
  }
}

function fieldWriter(field: FieldSchema, nullWithout?: FieldName): Write {
  const any = valueWriter(field);
  const one: Write =
    nullWithout === undefined ? any : (value) => ((value as Fields)[nullWithout] === "" ? "null" : any(value));
  if (field.shape === "list") {
    return (value) => {
      const items = value as unknown[] | undefined;
      if (items === undefined || items.length === 0) return "null";
      let list = one(items[0]);
      for (let i = 1; i < items.length; i++) list += `,${one(items[i])}`;
      return `[${list}]`;
    };
  }
  if (field.shape === "map") {
    return (value) => {
      let entries = "";
      for (const key in value as Fields) {
        entries += `${entries === "" ? "" : ","}${text(key)}:${one(own(value as Fields, key))}`;
      }
      return entries === "" ? "null" : `{${entries}}`;
    };
  }
  return field.optional ? (value) => (value === undefined ? "null" : one(value)) : one;
}

function valueWriter(field: FieldSchema): Write {
  switch (field.kind) {
    case "string":
      return text;
    case "bool":
    case "struct":
    case "value":
      return (value) => (value === undefined ? "null" : JSON.stringify(value));
    case "bytes":
      return (value) =>
        (value as Uint8Array).length === 0 ? "null" : JSON.stringify(encodeBase64(value as Uint8Array));
    case "time":
      return (value) => JSON.stringify(formatTime(value as number));
    case "message": {
      const name = field.message as string;
      let write: Write | undefined;
      return (value) => {
        if (value === undefined) return "null";
        write ??= writer(name);
        return write(value);
      };
    }
    default:
      return number;
  }
}

/** Integers print all their digits: JavaScript turns to exponents only at 1e21. */
function number(value: unknown): string {
  return Number.isFinite(value) ? String(value) : "0";
}

/** Printable ASCII that needs no escape. */
const PLAIN = /^[ !#-[\]-~]*$/;

/** Names, IDs and states are short and plain, and asking costs less than a call of `JSON.stringify`. */
function text(value: unknown): string {
  if (value === undefined) return "null";
  const string = value as string;
  return string.length <= 64 && PLAIN.test(string) ? `"${string}"` : JSON.stringify(string);
}

const encodeBase64 = (bytes: Uint8Array): string =>
  btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""));
