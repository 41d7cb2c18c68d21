// Reduces the schemas of responses to the client's layouts: the paths to times and to free-form values.
import { nameOf, type Schema } from "../../packages/http/src/openapi/schemas.ts";

export class Layouts {
  /** A constant for each named schema that has a layout, after those that it refers to. */
  readonly declarations: string[] = [];
  readonly #schemas: ReadonlyMap<string, Schema>;
  readonly #known = new Map<string, string | undefined>();
  readonly #recursive = new Set<string>();

  constructor(schemas: ReadonlyMap<string, Schema>) {
    this.#schemas = schemas;
  }

  /** The source of one layout that serves a value of any of these schemas. Undefined if all integers are numbers. */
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
    const source = this.#merged([this.#schemas.get(name) ?? {}]);
    if (source === undefined) return undefined;
    if (this.#recursive.has(name)) throw new Error(`${name} contains itself, so it cannot have a layout`);
    this.declarations.push(`const ${name}: Layout = ${source};`);
    this.#known.set(name, name);
    return name;
  }

  #merged(choices: readonly Schema[]): string | undefined {
    const [leaf, ...others] = new Set(choices.map(leafOf));
    if (others.length > 0) throw new Error(`a value has two layouts: ${JSON.stringify(choices)}`);
    if (leaf) return `"${leaf}"`;
    const all = choices.flatMap(({ properties = {}, additionalProperties: values }): [string, Schema][] =>
      typeof values === "object" ? [['"*"', values]] : Object.entries(properties),
    );
    const fields = [...Map.groupBy(all, ([name]) => name)].flatMap(([name, same]) => {
      const layout = this.of(...same.map(([, it]) => it));
      return layout === undefined ? [] : layout === name ? name : `${name}: ${layout}`;
    });
    return fields.length === 0 ? undefined : `{ ${fields.join(", ")} }`;
  }
}

function leafOf(schema: Schema): string | undefined {
  if (schema["x-unix-nanos"]) return "time";
  return schema.type === undefined || schema.additionalProperties === true ? "any" : undefined;
}
