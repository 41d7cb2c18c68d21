// JSON Schema builders that let the compiler check a schema's fields against a TypeScript type.

export type Schema = Readonly<Record<string, unknown>> & { readonly optional?: never };

/** A field or parameter that may be absent. */
export interface Optional {
  readonly optional: Schema;
}

/** Exactly the fields of `T`, each optional if it may be undefined, since JSON leaves such a field out. */
export type Fields<T> = { readonly [Name in keyof Required<T>]: undefined extends T[Name] ? Optional : Schema };

export const STRING: Schema = { type: "string" };
export const BOOLEAN: Schema = { type: "boolean" };
export const INTEGER: Schema = { type: "integer" };
export const NUMBER: Schema = { type: "number" };

export function object(fields: Readonly<Record<string, Schema | Optional>>): Schema {
  const entries = Object.entries(fields);
  return {
    type: "object",
    properties: Object.fromEntries(entries.map(([name, field]) => [name, schemaOf(field)])),
    required: entries.filter(([, field]) => field.optional === undefined).map(([name]) => name),
  };
}

export function objectOf<T>(fields: Fields<T>): Schema {
  return object(fields as Readonly<Record<string, Schema | Optional>>);
}

export function optional(schema: Schema): Optional {
  return { optional: schema };
}

export function schemaOf(field: Schema | Optional): Schema {
  return field.optional ?? (field as Schema);
}

export function described(description: string, schema: Schema): Schema {
  return { ...schema, description };
}

export function listOf(items: Schema): Schema {
  return { type: "array", items };
}

export function ref(name: string): Schema {
  return { $ref: `#/components/schemas/${name}` };
}
