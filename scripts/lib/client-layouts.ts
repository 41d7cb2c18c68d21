// Reduces the schemas of responses to the client's layouts: the paths to times, to free-form values, and to the fields
// that Nomad omits.
import { nameOf, type Schema } from "../../packages/http/src/openapi/schemas.ts";

/** The fields that Nomad 1.11.3 omits, or sends as null, when they are empty. test/api/nomad.release.test.ts finds them. */
const OMITTED: Readonly<Record<string, "all" | readonly string[]>> = {
  AllocatedPortMapping: "all",
  Allocation: "all",
  EphemeralDisk: ["Migrate", "Sticky"],
  Evaluation: "all",
  HostVolume: ["Allocations", "Constraints", "Parameters"],
  Job: ["ConsulToken", "Migrate", "Reschedule", "VaultToken"],
  LogConfig: ["Enabled"],
  Namespace: ["OptionalExtraClaims", "RequiredExtraClaims"],
  NetworkResource: "all",
  Node: ["Reserved", "Resources"],
  NodePool: ["BatchQueueConfig"],
  NodeTopology: ["BusAssociativity"],
  NodeWriteResponse: ["KnownLeader", "LastContact", "NextToken"],
  ParsedJob: ["ConsulToken", "VaultToken"],
  PeriodicConfig: ["ProhibitOverlap", "Spec"],
  Port: "all",
  ScalingPolicy: ["Namespace"],
  SchedulerConfiguration: ["NodeLimitForFeasibilityChecks"],
  Service: ["CheckRestart", "Id", "Namespace"],
  ServiceCheck: ["Advertise", "Id"],
  Task: ["CSIPluginConfig"],
  TaskGroup: ["MaxRunDuration", "PreventRescheduleOnLost"],
  Variable: ["Items"],
  WorkloadIdentity: ["ExtraClaims"],
};

export class Layouts {
  /** A constant for each named schema that has a layout, after those that it refers to. */
  readonly declarations: string[] = [];
  readonly #schemas: ReadonlyMap<string, Schema>;
  readonly #known = new Map<string, string | undefined>();
  readonly #recursive = new Set<string>();

  constructor(schemas: ReadonlyMap<string, Schema>) {
    this.#schemas = schemas;
  }

  /** The source of one layout that serves a value of any of these schemas. Undefined if it is plain JSON. */
  of(...schemas: readonly Schema[]): string | undefined {
    const choices = schemas.flatMap((it) => this.#choices(it));
    const names = new Set(choices.map(({ $ref }) => $ref));
    const [only] = names;
    return names.size === 1 && only ? this.#named(nameOf(only)) : this.#merged(choices.map((it) => this.#resolved(it)));
  }

  #choices(schema: Schema): Schema[] {
    const { anyOf, items, type } = this.#resolved(schema);
    if (anyOf || items) return (anyOf ?? [items ?? {}]).flatMap((it) => this.#choices(it));
    return type === "null" ? [] : [schema];
  }

  #resolved(schema: Schema): Schema {
    return schema.$ref ? (this.#schemas.get(nameOf(schema.$ref)) ?? {}) : schema;
  }

  #named(name: string): string | undefined {
    if (this.#known.has(name)) {
      this.#recursive.add(name);
      return this.#known.get(name);
    }
    this.#known.set(name, undefined);
    const source = this.#merged([this.#schemas.get(name) ?? {}], name);
    if (source === undefined) return undefined;
    if (this.#recursive.has(name)) throw new Error(`${name} contains itself, so it cannot have a layout`);
    this.declarations.push(`const ${name}: Layout = ${source};`);
    this.#known.set(name, name);
    return name;
  }

  #merged(choices: readonly Schema[], name = ""): string | undefined {
    const [leaf, ...others] = new Set(choices.map(leafOf));
    if (others.length > 0) throw new Error(`a value has two layouts: ${JSON.stringify(choices)}`);
    if (leaf) return `"${leaf}"`;
    const all = choices.flatMap(({ properties = {} }) => Object.entries(properties));
    const fields = [...Map.groupBy(all, ([key]) => key)].map(
      ([key, same]): Member => [key, this.of(...same.map(([, it]) => it))],
    );
    const values = choices.flatMap(({ additionalProperties: it }) => (typeof it === "object" ? it : []));
    // The fields of one choice do not belong in another.
    const [only] = choices.length === 1 ? choices : [];
    return objectOf([
      ["fields", objectOf(fields)],
      ["values", values.length > 0 ? this.of(...values) : undefined],
      ["empty", only && objectOf(emptyFields(only, OMITTED[name] ?? []))],
    ]);
  }
}

function leafOf(schema: Schema): string | undefined {
  if (schema["x-unix-nanos"]) return "time";
  return schema.type === undefined || schema.additionalProperties === true ? "any" : undefined;
}

/** Nomad sends any time that is not set as null. */
function emptyFields({ properties = {}, required = [] }: Schema, omitted: "all" | readonly string[]): Member[] {
  return Object.entries(properties).flatMap(([key, it]): Member[] => {
    const isTime = it.format === "date-time" && it.type === "string";
    const isOmitted = isTime || omitted === "all" || omitted.includes(key);
    return isOmitted && required.includes(key) ? [[key, JSON.stringify(emptyOf(it))]] : [];
  });
}

/** Undefined for a field that cannot be empty. */
function emptyOf({ type, anyOf = [], format, enum: values = [""] }: Schema): unknown {
  if ([type, ...anyOf.map((it) => it.type)].flat().includes("null")) return null;
  if (type === "string") return format === "date-time" ? "0001-01-01T00:00:00Z" : values.find((it) => it === "");
  return type === "boolean" ? false : type === "integer" ? 0 : undefined;
}

/** A key, and the source of its value. */
type Member = readonly [key: string, source: string | undefined];

function objectOf(members: readonly Member[]): string | undefined {
  const given = members.flatMap(([key, source]) =>
    source === undefined ? [] : source === key ? key : `${key}: ${source}`,
  );
  return given.length === 0 ? undefined : `{ ${given.join(", ")} }`;
}
