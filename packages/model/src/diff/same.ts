// Structural comparison of messages, compiled once per message from the schema table.
import { own } from "@steppe/proto";
import type { FieldSchema } from "@steppe/proto/schema";
import { fieldsOf } from "../json/json-fields.ts";

type Fields = Readonly<Record<string, unknown>>;
export type Same = (a: unknown, b: unknown) => boolean;

/** Fields that the servers keep beside a specification, or that are secrets which are never stored. */
const NOT_SPECIFICATION: Readonly<Record<string, readonly string[]>> = {
  Job: [
    "Status",
    "StatusDescription",
    "Stable",
    "Version",
    "VersionTag",
    "SubmitTime",
    "CreateIndex",
    "ModifyIndex",
    "JobModifyIndex",
    "ConsulToken",
    "VaultToken",
  ],
  ScalingPolicy: ["ID", "CreateIndex", "ModifyIndex"],
};

const compiled = new Map<string, Same>();

/**
 * Whether two messages, or two lists of messages, of the named kind are the same. `"struct"`
 * compares free-form JSON objects, in which the order of keys means nothing.
 */
export function sameMessage(message: string, a: unknown, b: unknown): boolean {
  const same = message === "struct" ? sameStruct : comparator(message);
  return Array.isArray(a) && Array.isArray(b) ? sameList(same)(a, b) : same(a, b);
}

/**
 * One expression over all fields, so that each is read by its own name, as in `json-writer.ts`. The source is made of
 * names of the contract only.
 */
function comparator(message: string): Same {
  const known = compiled.get(message);
  if (known !== undefined) return known;
  const ignored = own(NOT_SPECIFICATION, message) ?? [];
  const fields = fieldsOf(message).filter(({ name }) => !ignored.includes(name));
  const others = fields.map(fieldComparator);
  const tests = fields.map(({ name }, i) =>
    others[i] === sameScalar
      ? `a.${name} === b.${name}`
      : `(a.${name} === b.${name} || others[${i}](a.${name}, b.${name}))`,
  );
  const body = `return (a, b) => a === b || (${["a !== undefined", "b !== undefined", ...tests].join(" && ")});`;
  const same: Same = new Function("others", body)(others);
  compiled.set(message, same);
  return same;
}

/** Whether two values of a field are the same. */
export function fieldComparator(field: FieldSchema): Same {
  const one = valueComparator(field);
  if (field.shape === "list") return sameList(one);
  return field.shape === "map" ? sameMap(one) : one;
}

function valueComparator(field: FieldSchema): Same {
  switch (field.kind) {
    case "message": {
      // On first use: messages may contain themselves.
      let same: Same | undefined;
      return (a, b) => {
        same ??= comparator(field.message as string);
        return same(a, b);
      };
    }
    case "struct":
      return sameStruct;
    case "value":
      return sameJson;
    case "bytes":
      return sameBytes;
    default:
      return sameScalar;
  }
}

function sameList(one: Same): Same {
  return (a, b) => {
    const left = (a ?? []) as readonly unknown[];
    const right = (b ?? []) as readonly unknown[];
    if (left.length !== right.length) return false;
    for (let i = 0; i < left.length; i++) if (!one(left[i], right[i])) return false;
    return true;
  };
}

function sameMap(one: Same): Same {
  return (a, b) => {
    const left = (a ?? {}) as Fields;
    const right = (b ?? {}) as Fields;
    const keys = Object.keys(left);
    return (
      keys.length === Object.keys(right).length &&
      keys.every((key) => Object.hasOwn(right, key) && one(own(left, key), own(right, key)))
    );
  };
}

const sameScalar: Same = (a, b) => a === b;

const sameStruct: Same = (a, b) => sameJson(a ?? {}, b ?? {});

const sameJson: Same = (a, b) => {
  if (a === b) return true;
  if (Array.isArray(a) || Array.isArray(b)) return Array.isArray(a) && Array.isArray(b) && sameJsonList(a, b);
  if (typeof a !== "object" || typeof b !== "object" || a === null || b === null) return false;
  return sameJsonMap(a, b);
};
const sameJsonList = sameList(sameJson);
const sameJsonMap = sameMap(sameJson);

const sameBytes: Same = (a, b) => {
  const [left, right] = [a as Uint8Array, b as Uint8Array];
  return left.length === right.length && left.every((byte, i) => byte === right[i]);
};
