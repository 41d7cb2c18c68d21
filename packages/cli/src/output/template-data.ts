// Converts a response to the Go types that Nomad's CLI passes to a template. JSON does not distinguish those types, so
// they come from the protobuf schema.

import { own, parseDuration, parseTime } from "@steppe/model";
import { type FieldSchema, schema } from "@steppe/proto/schema";
import { GoMap } from "@steppe/template";
import { durationValue, timeValue } from "@steppe/template/sprig";

/**
 * The type of a value, or of each item of a list: a protobuf message name, `time`, `map`, or a struct with the types of
 * some fields. Without a type, an object is a map and a whole number is an integer.
 */
export type Shape = string | { readonly [field: string]: Shape };

const DURATION_NAMES = /(Deadline|(?<!Start)Delay|Interval|Leeway|Timeout|TTL)$/;
const OTHER_DURATIONS = new Set(
  `AllocMetric.AllocationTime CheckRestart.Grace DisconnectStrategy.LostAfter DisconnectStrategy.StopOnClientAfter
  Evaluation.Wait MigrateStrategy.MinHealthyTime TaskGroup.MaxClientDisconnect TaskGroup.StopAfterClientDisconnect
  Template.Splay Template.VaultGrace UpdateStrategy.MinHealthyTime UpdateStrategy.Stagger WaitConfig.Max
  WaitConfig.Min`.split(/\s+/),
);

/** Fields whose Go name differs from their JSON name. Templates may use either. */
const GO_NAMES: Readonly<Record<string, string>> = {
  config: "Config",
  member: "Member",
  stats: "Stats",
  Labels: "DisplayLabels",
  Bool: "BoolVal",
  Float: "FloatVal",
  Int: "IntVal",
  String: "StringVal",
};

export function templateData(value: unknown, shape?: Shape): unknown {
  if (Array.isArray(value)) return value.map((item) => templateData(item, shape));
  if (shape === "map") return mapOf(value, "", templateData);
  if (value === null || value === undefined) return null;
  if (shape === "time" && typeof value === "string") return timeValue(parseTime(value) ?? 0, value);
  if (typeof value === "number") return /^-?\d+$/.test(String(value)) ? BigInt(String(value)) : value;
  if (typeof value !== "object") return value;
  if (shape === undefined) {
    const hasTexts = Object.values(value).every((item) => typeof item === "string");
    return mapOf(value, hasTexts ? "" : undefined, templateData);
  }
  return structOf(value as Record<string, unknown>, shape);
}

function structOf(value: Readonly<Record<string, unknown>>, shape: Shape): object {
  const fields = Object.entries(value).map(([name, item]) => {
    if (typeof shape !== "string") return [name, templateData(item, own(shape, name))];
    const field = own(schema, shape)?.find((it) => it.name === name);
    return [name, field === undefined ? templateData(item) : fieldOf(item, field, shape)];
  });
  const struct = Object.fromEntries(fields);
  for (const name of Object.keys(value)) {
    const goName = own(GO_NAMES, name);
    if (goName !== undefined) Object.defineProperty(struct, goName, { value: struct[name] });
  }
  return struct;
}

/** Converts a field according to its schema. In JSON, an empty list or map is null. */
function fieldOf(value: unknown, field: FieldSchema, message: string): unknown {
  const one = (item: unknown) => singleOf(item, field, message);
  if (field.shape === "list") return ((value ?? []) as unknown[]).map(one);
  if (field.shape === "map") return mapOf(value, zeroOf(field), one);
  return one(value);
}

function singleOf(value: unknown, { name, kind, message }: FieldSchema, parent: string): unknown {
  if (kind === "struct") return mapOf(value, undefined, freeForm);
  if (kind === "bytes") return value ?? [];
  if (kind === "value" || kind === "double") return freeForm(value);
  if (DURATION_NAMES.test(name) || OTHER_DURATIONS.has(`${parent}.${name}`)) {
    const nanoseconds = typeof value === "string" ? parseDuration(value || "0") : value;
    if (typeof nanoseconds === "number" || typeof nanoseconds === "bigint") return durationValue(Number(nanoseconds));
  }
  // Some times are int64 nanoseconds in the schema, but strings in JSON.
  const isTime = kind === "time" || (kind === "int64" && typeof value === "string");
  return templateData(value, isTime ? "time" : message);
}

/** The zero value that the template function `index` returns for a missing map key. */
function zeroOf({ kind }: FieldSchema): unknown {
  if (kind === "string") return "";
  if (kind === "bool") return false;
  if (kind === "double") return 0;
  return kind.includes("int") ? 0n : null;
}

function mapOf(value: unknown, zero: unknown, convert: (item: unknown) => unknown): GoMap {
  const entries = Object.entries(value ?? {}).map(([key, item]) => [key, convert(item)] as const);
  return new GoMap(entries, { zero });
}

/** Converts schemaless data, such as a task's `config`, in which Go reads every number as a float. */
function freeForm(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(freeForm);
  return typeof value === "object" && value !== null ? mapOf(value, undefined, freeForm) : value;
}
