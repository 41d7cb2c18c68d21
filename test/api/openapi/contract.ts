// Checks exchanges against the served OpenAPI document, more strictly than the document asks:
//
// 1. An object has no undeclared property, and a request no undeclared parameter.
// 2. A response has every property that the client's types promise. The document cannot say so of a schema that requests
//    share.
// 3. An integer that a `number` would round is in a field marked `x-unix-nanos`.
// 4. A response has no undeclared header, and a success every declared one that depends on nothing else.
import { Ajv2020 } from "ajv/dist/2020.js";
import { describeRoutes } from "../../../packages/http/src/openapi/describe.ts";
import { nameOf, type Schema } from "../../../packages/http/src/openapi/schemas.ts";
import { ROUTES } from "../../../packages/http/src/routes.ts";
import { type Exchange, type Response, textOf } from "./proxy.ts";

interface Part {
  readonly $ref?: string;
  readonly name?: string;
  readonly description?: string;
  readonly headers?: Readonly<Record<string, Part>>;
  readonly schema?: Schema;
  readonly content?: Readonly<Record<string, { readonly schema?: Schema }>>;
}

interface Operation {
  readonly parameters: readonly Part[];
  readonly requestBody?: Part;
  readonly responses: Readonly<Record<string, Part>>;
}

export interface Document {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly components: {
    readonly schemas: Readonly<Record<string, Schema>>;
    readonly parameters: Readonly<Record<string, Part>>;
    readonly headers: Readonly<Record<string, Part>>;
    readonly responses: Readonly<Record<string, Part>>;
  };
}

const JSON_TYPE = "application/json";
const RFC_3339 = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)$/;
/** The headers of HTTP itself. */
const GENERAL = /^(content-.+|cache-control|connection|date|keep-alive|transfer-encoding|vary)$/;
/** Sent only for a further page, with `region=*`, from a replica, or by a server to a known caller. */
const CONDITIONAL = /^(x-nomad-nexttoken|steppe-(missing-regions|copied-regions|server))$/;

export class Contract {
  readonly #document: Document;
  readonly #operations: readonly { route: string; pattern: RegExp; operation: Operation }[];
  readonly #checkRequest: Check;
  readonly #checkResponse: Check;

  constructor(document: Document) {
    this.#document = document;
    this.#operations = Object.entries(document.paths)
      // Of the paths that match, the longest is the most specific.
      .sort(([a], [b]) => b.replace("{id}", "").length - a.replace("{id}", "").length)
      .flatMap(([path, methods]) =>
        Object.entries(methods).map(([method, operation]) => {
          const route = `${method.toUpperCase()} ${path}`;
          return { route, pattern: new RegExp(`^${route.replace("{id}", ".+")}$`), operation };
        }),
      );
    this.#checkRequest = checker(document.components.schemas, new Map());
    this.#checkResponse = checker(document.components.schemas, describeRoutes(ROUTES).schemas);
  }

  /** The topics whose events have a schema. */
  get topics(): string[] {
    return Object.keys(this.#document.components.schemas).flatMap((it) => /^(.+)StreamEvent$/.exec(it)?.[1] ?? []);
  }

  /** Such as `GET /v1/job/{id}`. */
  routeOf(exchange: Exchange): string {
    return this.#match(exchange).route;
  }

  violationsOf(exchange: Exchange): string[] {
    const { route, operation } = this.#match(exchange);
    return [
      ...this.#ofRequest(exchange, operation).map((it) => `${route}, request: ${it}`),
      ...this.#ofResponse(exchange, operation).map((it) => `${route}, ${exchange.response.status}: ${it}`),
    ];
  }

  #match({ method, url }: Exchange): { route: string; operation: Operation } {
    const found = this.#operations.find(({ pattern }) => pattern.test(`${method} ${url.pathname}`));
    if (found === undefined) throw new Error(`the document lacks ${method} ${url.pathname}`);
    return found;
  }

  #ofRequest({ url, body }: Exchange, { parameters, requestBody }: Operation): string[] {
    const declared = parameters.map((it) => resolve(it, this.#document.components.parameters)?.name);
    const undeclared = [...url.searchParams.keys()].filter((it) => !declared.includes(it));
    const schema = requestBody?.content?.[JSON_TYPE]?.schema;
    const hasBody = body !== "" && body !== "{}";
    return [
      ...undeclared.map((it) => `undeclared parameter ${it}`),
      ...(hasBody && requestBody === undefined ? ["undeclared body"] : []),
      ...(schema && body !== "" ? this.#checkRequest(schema, JSON.parse(body)) : []),
    ];
  }

  #ofResponse({ response }: Exchange, { responses }: Operation): string[] {
    const { status } = response;
    const declared = responses[status] ?? responses[`${Math.floor(status / 100)}XX`];
    if (declared === undefined) return ["undeclared status"];
    const resolved = resolve(declared, this.#document.components.responses) ?? {};
    return [...this.#ofHeaders(response, resolved), ...this.#ofBody(response, resolved)];
  }

  #ofHeaders({ status, headers }: Response, part: Part): string[] {
    const declared = new Map(Object.entries(part.headers ?? {}).map(([name, it]) => [name.toLowerCase(), it]));
    const missing = [...declared.keys()].filter((it) => status < 300 && !CONDITIONAL.test(it) && !(it in headers));
    const wrong = Object.entries(headers).flatMap(([name, text = ""]) => {
      const { schema } = resolve(declared.get(name) ?? {}, this.#document.components.headers) ?? {};
      if (schema === undefined) return GENERAL.test(name) ? [] : `undeclared header ${name}`;
      const value = schema.type === "string" ? text : JSON.parse(String(text));
      return this.#checkResponse(schema, value).map((it) => `header ${name} ${it}`);
    });
    return [...missing.map((it) => `no header ${it}`), ...wrong];
  }

  #ofBody(response: Response, { content, description = "" }: Part): string[] {
    const [text, [type = ""]] = [textOf(response), (response.headers["content-type"] ?? "").split(";")];
    if (content === undefined) return text === "" ? [] : [`undeclared body ${text.slice(0, 100)}`];
    const { schema } = content[type] ?? {};
    if (schema === undefined) return [`undeclared content type "${type}" of ${JSON.stringify(text.slice(0, 100))}`];
    if (type !== JSON_TYPE) return [];
    if (description.startsWith("A stream")) return objectsIn(text).flatMap((it) => this.#checkResponse(schema, it));
    return text === "" ? ["no body"] : this.#checkResponse(schema, JSON.parse(text));
  }
}

function resolve(part: Part, components: Readonly<Record<string, Part>>): Part | undefined {
  return part.$ref === undefined ? part : components[part.$ref.split("/").at(-1) ?? ""];
}

type Check = (schema: Schema, value: unknown) => string[];

function checker(schemas: Document["components"]["schemas"], promised: ReadonlyMap<string, Schema>): Check {
  const ajv = new Ajv2020({
    allErrors: true,
    verbose: true,
    inlineRefs: false,
    // Most validators run a few times, so compiling them is the cost.
    code: { optimize: false },
    allowUnionTypes: true,
    discriminator: true,
    strictTypes: false,
    formats: { int32: true, int64: true, "date-time": RFC_3339 },
    keywords: ["x-unix-nanos", { keyword: "fitsNumber", validate: (_: true, value: unknown) => fitsNumber(value) }],
  });
  for (const [name, schema] of Object.entries(schemas)) ajv.addSchema(strict(schema, promised.get(name)), name);
  const compiled = new Map<Schema, ReturnType<typeof ajv.compile>>();
  return (schema, value) => {
    const validate = compiled.get(schema) ?? ajv.compile(strict(schema));
    compiled.set(schema, validate);
    validate(value);
    // That a value is not null either says nothing about what is wrong with it.
    const errors = validate.errors?.filter(({ keyword, params }) => keyword !== "anyOf" && params.type !== "null");
    return (errors?.length ? errors : (validate.errors ?? [])).map(({ instancePath, message, params, data }) => {
      const found = params.additionalProperty ?? (params.missingProperty ? "" : JSON.stringify(data).slice(0, 60));
      return `${instancePath.replace(/\/\d+/g, "/N")} ${message} ${found}`.trim();
    });
  };
}

/** `promised` is the same schema before the document dropped its `required`. */
function strict(schema: Schema, promised?: Schema): object {
  const { $ref, anyOf, items, properties, additionalProperties: values } = schema;
  if ($ref) return { $ref: nameOf($ref) };
  // Otherwise one wrong event would be reported against the schemas of all topics.
  if (anyOf?.every((it) => it.$ref?.endsWith("StreamEvent")))
    return { type: "object", discriminator: { propertyName: "Topic" }, oneOf: anyOf.map((it) => strict(it)) };
  if (anyOf) return { anyOf: anyOf.map((it, n) => strict(it, promised?.anyOf?.[n])) };
  if (items) return { ...schema, items: strict(items, promised?.items) };
  if (typeof values === "object")
    return { ...schema, additionalProperties: strict(values, promised?.additionalProperties as Schema | undefined) };
  if (!properties) return schema["x-unix-nanos"] ? schema : { ...schema, fitsNumber: true };
  const nested = Object.entries(properties).map(([name, it]) => [name, strict(it, promised?.properties?.[name])]);
  const required = (promised ?? schema).required ?? [];
  return { ...schema, properties: Object.fromEntries(nested), required, additionalProperties: false };
}

/** A duration of whole seconds is exact as a `number`, even if it is above 2^53. */
function fitsNumber(value: unknown): boolean {
  if (typeof value === "object" && value !== null) return Object.values(value).every(fitsNumber);
  return typeof value !== "number" || Math.abs(value) <= Number.MAX_SAFE_INTEGER || value % 1e9 === 0;
}

/** The complete objects of a stream, which need not have line breaks between them. */
function objectsIn(text: string): unknown[] {
  const objects: unknown[] = [];
  let [start, depth] = [0, 0];
  for (const { 0: token, index } of text.matchAll(/"[^"\\]*(?:\\.[^"\\]*)*(?:"|\\?$)|[{}]/g)) {
    if (token === "{" && depth++ === 0) start = index;
    if (token === "}" && --depth === 0) objects.push(JSON.parse(text.slice(start, index + 1)));
  }
  return objects;
}
