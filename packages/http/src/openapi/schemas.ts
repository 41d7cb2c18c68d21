// Turns shapes and the messages of the contract into JSON Schema.
import type { ObjectShape, Scalar, Shape } from "@steppe/api";
import { bareList, fieldsOf, LEFT_OUT_WHEN_UNSET, NULL_ENTRY_WITHOUT, own, setOwn } from "@steppe/model";
import { docs } from "@steppe/proto/docs";
import type { FieldSchema } from "@steppe/proto/schema";

/** The part of JSON Schema that the API needs. */
export interface Schema {
  readonly $ref?: string;
  readonly type?: string | readonly string[];
  readonly format?: string;
  readonly enum?: readonly (string | null)[];
  readonly anyOf?: readonly Schema[];
  readonly items?: Schema;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly additionalProperties?: Schema | boolean;
  /** The properties that a response always has. */
  readonly required?: readonly string[];
  /** The properties that a request must have. No keyword of JSON Schema: the document has it as `required`. */
  readonly needs?: readonly string[] | undefined;
  readonly description?: string | undefined;
  readonly minimum?: number;
  readonly maximum?: number;
  readonly maxLength?: number;
  readonly contentEncoding?: string;
  /** Marks an integer that is too large for a JavaScript number. */
  readonly "x-unix-nanos"?: true;
  /** Marks a parameter that is true whatever its value. */
  readonly "x-flag"?: true;
}

const SCALARS: Readonly<Record<Scalar | Exclude<FieldSchema["kind"], "message">, Schema>> = {
  string: { type: "string" },
  bool: { type: "boolean" },
  int32: { type: "integer", format: "int32" },
  uint32: { type: "integer", minimum: 0, maximum: 4_294_967_295 },
  int64: { type: "integer", format: "int64" },
  uint64: { type: "integer", minimum: 0 },
  unixNanos: { type: "integer", format: "int64", "x-unix-nanos": true },
  double: { type: "number" },
  bytes: { type: ["string", "null"], contentEncoding: "base64" },
  time: { type: "string", format: "date-time" },
  flag: { type: "string", "x-flag": true },
  struct: { type: "object", additionalProperties: true },
  value: {},
  null: { type: "null" },
};

/** Over HTTP, these options are parameters and headers. */
const OPTIONS = ["QueryOptions", "WriteOptions", "QueryMeta"];

const REFERENCE = "#/components/schemas/";

export const nameOf = ($ref: string): string => $ref.slice(REFERENCE.length);

/** Collects the named schemas that the shapes refer to. */
export class Schemas {
  readonly named: Map<string, Schema> = new Map();
  readonly #sources = new Map<string, string>();

  /** `message` is the default for the shape's `of`. */
  of(shape: Shape, message = ""): Schema {
    if (typeof shape === "string") return own<Schema>(SCALARS, shape) ?? this.#message(shape);
    if ("list" in shape) return { type: "array", items: this.of(shape.list, message) };
    if ("map" in shape) return { type: "object", additionalProperties: this.of(shape.map, message) };
    if ("values" in shape) return { type: "string", enum: shape.values };
    const build = (): Schema =>
      "anyOf" in shape ? { anyOf: shape.anyOf.map((it) => this.of(it, message)) } : this.#object(shape, message);
    return shape.name === undefined ? build() : this.#reference(shape.name, JSON.stringify(shape), build);
  }

  /** Gives the rows of a list for all regions their `Region`. */
  labelWithRegion({ $ref = "" }: Schema): void {
    const row = this.named.get(nameOf($ref));
    if (row?.properties === undefined || row.properties.Region !== undefined) return;
    const Region = { type: "string", description: "In a list of several regions: the region of this row." };
    this.named.set(nameOf($ref), { ...row, properties: { Region, ...row.properties } });
  }

  /** The names of the schemas that these refer to, directly or not. */
  reachedFrom(roots: readonly Schema[]): Set<string> {
    const names = new Set<string>();
    const visit = ({ $ref, anyOf = [], items, properties = {}, additionalProperties }: Schema): void => {
      if ($ref !== undefined && !names.has(nameOf($ref))) {
        names.add(nameOf($ref));
        visit(this.named.get(nameOf($ref)) ?? {});
      }
      for (const it of [...anyOf, items, ...Object.values(properties), additionalProperties]) {
        if (typeof it === "object") visit(it);
      }
    };
    roots.forEach(visit);
    return names;
  }

  #reference(name: string, source: string, build: () => Schema): Schema {
    const known = this.#sources.get(name);
    if (known === undefined) {
      // First, because a message can contain itself.
      this.#sources.set(name, source);
      this.named.set(name, build());
    } else if (known !== source) throw new Error(`two schemas are called ${name}`);
    return { $ref: `${REFERENCE}${name}` };
  }

  #message(name: string): Schema {
    const bare = bareList(fieldsOf(name));
    return this.#reference(name, name, () => (bare ? this.#field(name, bare) : this.#object({ of: name }, "")));
  }

  #object(shape: ObjectShape, defaultMessage: string): Schema {
    const { only, without = [], nullable: nulls = [], fields = {}, needs } = shape;
    const message = shape.of ?? (only && defaultMessage);
    const all = message === undefined ? [] : fieldsOf(message);
    const unknown = [...(only ?? []), ...without, ...nulls].find((name) => !all.some((it) => it.name === name));
    if (unknown !== undefined) throw new Error(`message ${message} has no field ${unknown}`);

    const ownDocs = own(docs, message ?? "");
    const properties: Record<string, Schema> = {};
    const required: string[] = [];
    const add = (name: string, schema: Schema, isRequired: boolean, description?: string): void => {
      description ??= own(ownDocs?.fields ?? {}, name)?.description ?? this.#descriptionOf(schema);
      setOwn(properties, name, { ...schema, description });
      if (isRequired) required.push(name);
    };
    for (const field of all) {
      const { name } = field;
      const isReplaced = own(fields, name) !== undefined || own(fields, `${name}?`) !== undefined;
      if (isReplaced || without.includes(name) || only?.includes(name) === false) continue;
      if (OPTIONS.includes(field.message ?? "") || field.oneof !== undefined) continue;
      const schema = this.#field(message ?? "", nulls.includes(name) ? { ...field, optional: true } : field);
      add(name, schema, !LEFT_OUT_WHEN_UNSET.has(`${message}.${name}`));
    }
    for (const [key, [type, description]] of Object.entries(fields)) {
      add(key.replace("?", ""), this.of(type, message), !key.endsWith("?"), description);
    }
    return { type: "object", description: shape.description ?? ownDocs?.description, properties, required, needs };
  }

  /** A property without a description of its own has that of its schema. */
  #descriptionOf({ $ref, anyOf }: Schema): string | undefined {
    const name = nameOf($ref ?? anyOf?.[0]?.$ref ?? "");
    return this.named.get(name)?.description ?? own(docs, name)?.description;
  }

  /** The API returns an empty list or map, and a message or an optional value that is not set, as null. */
  #field(message: string, { name, kind, shape, optional, message: type = "" }: FieldSchema): Schema {
    const { values, isUnixNanos } = own(own(docs, message)?.fields ?? {}, name) ?? {};
    const value = this.of(values ? { values } : isUnixNanos ? "unixNanos" : kind === "message" ? type : kind);
    if (shape === "list") return nullable({ type: "array", items: value });
    if (shape !== "map") return optional || kind === "message" || kind === "struct" ? nullable(value) : value;
    const hasNullEntries = own(NULL_ENTRY_WITHOUT, `${message}.${name}`) !== undefined;
    return nullable({ type: "object", additionalProperties: hasNullEntries ? nullable(value) : value });
  }
}

function nullable(schema: Schema): Schema {
  if (typeof schema.type !== "string") return { anyOf: [schema, { type: "null" }] };
  return { ...schema, type: [schema.type, "null"], ...(schema.enum && { enum: [...schema.enum, null] }) };
}
