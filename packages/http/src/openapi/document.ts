// Generates the OpenAPI document from the route table, so that it describes exactly the routes that are served.
import { own, setOwn } from "@steppe/model";
import { type FieldSchema, schema } from "@steppe/proto/schema";
import { type Operation, operationsOf, type Route } from "../route.ts";

const DESCRIPTION = `Steppe's Nomad-compatible HTTP API. Every route accepts OPTIONS, and every GET route accepts HEAD.
IDs may contain slashes; routes are matched by the end of the path. Errors are plain text. Durations in bodies are integers of
nanoseconds unless a field says otherwise.`;

export function openApiDocument(routes: readonly Route[], version: string): object {
  const messages = routes.flatMap(({ body, returns }) => [body, returns?.message]).filter((it) => it !== undefined);
  return {
    openapi: "3.1.0",
    info: {
      title: "Steppe",
      version,
      description: DESCRIPTION,
      license: { name: "Apache-2.0", identifier: "Apache-2.0" },
    },
    servers: [{ url: "/" }],
    paths: pathsOf(routes.flatMap(operationsOf)),
    components: {
      schemas: schemasOf(new Set(messages)),
      parameters: components(),
      responses: {
        Error: {
          description: "Error message in plain text.",
          content: { "text/plain": { schema: { type: "string" } } },
        },
      },
    },
  };
}

function pathsOf(operations: readonly Operation[]): Record<string, Record<string, object>> {
  const paths: Record<string, Record<string, object>> = {};
  for (const it of operations) {
    setOwn(paths, it.path, { ...own(paths, it.path), [it.method.toLowerCase()]: described(it) });
  }
  return paths;
}

function described({ path, method, route }: Operation): object {
  const { summary, body, params = {}, isPaged, isQueueable } = route;
  const shared = isPaged ? LIST : method === "GET" ? READ : [...WRITE, ...(isQueueable ? ["queue"] : [])];
  // A route's own parameter overrides a shared parameter of the same name.
  const common = shared.filter((name) => own(params, name) === undefined);
  return {
    operationId: operationId(method, path),
    summary,
    tags: [path.split("/")[2] ?? "root"],
    parameters: [
      ...(path.includes("{id}") ? [{ name: "id", in: "path", required: true, schema: { type: "string" } }] : []),
      ...common.map((name) => ({ $ref: `#/components/parameters/${name}` })),
      ...Object.entries(params).map(([name, text]) => query(text, { type: "string" }, name)),
    ],
    ...(body !== undefined && { requestBody: { content: { "application/json": { schema: reference(body) } } } }),
    responses: {
      "200": { description: "Done.", ...contentOf(route) },
      default: { $ref: "#/components/responses/Error" },
    },
  };
}

function contentOf({ returns }: Route): object {
  if (returns === undefined) return {};
  const item = reference(returns.message);
  const schema: JsonSchema = returns.isList ? { type: "array", items: item } : item;
  return { content: { "application/json": { schema } } };
}

function operationId(method: string, path: string): string {
  const words = path.split(/[^A-Za-z0-9]+/).filter((word) => word !== "" && word !== "v1");
  return [method.toLowerCase(), ...words]
    .map((word, n) => (n === 0 ? word : word[0]?.toUpperCase() + word.slice(1)))
    .join("");
}

/** Query parameters and headers that more than one route takes, by name. */
const PARAMETERS: Readonly<Record<string, JsonSchema>> = {
  region: query("Target region. Defaults to the agent's region. On lists, `*` selects all regions.", {
    type: "string",
  }),
  namespace: query("Target namespace. Defaults to `default`. On lists, `*` selects all namespaces.", {
    type: "string",
  }),
  index: query("Blocking query: wait until the result has changed after this index.", { type: "integer", minimum: 0 }),
  wait: query("Maximum time to block, as a Go duration. Defaults to 5m; the limit is 10m.", { type: "string" }),
  stale: flag(
    "Allow a stale read from the server's local state, or from a read replica if the target region is unreachable.",
  ),
  max_stale: query(
    "Allow a stale read, also from a read replica of another region, if the state is no older than this duration.",
    { type: "string" },
  ),
  consistent: flag("Linearizable read: commit a no-op log entry before answering."),
  prefix: query("List only items whose ID or name starts with this prefix.", { type: "string" }),
  filter: query("Filter expression that listed items must match.", { type: "string" }),
  per_page: query("Maximum number of items per page. If more remain, the response has an X-Nomad-NextToken header.", {
    type: "integer",
  }),
  next_token: query("Start of the page: the X-Nomad-NextToken header of the previous response.", { type: "string" }),
  reverse: flag("List in reverse order."),
  queue: query(
    "If the target region is unreachable, queue the write for up to this duration (at most 24h) and return 202.",
    { type: "string" },
  ),
  pretty: flag("Indent the JSON response."),
  idempotencyKey: {
    name: "Idempotency-Key",
    in: "header",
    description: "Identifies the write. A retry with the same key returns the first result and changes nothing.",
    schema: { type: "string", maxLength: 255 },
  },
  token: { name: "X-Nomad-Token", in: "header", description: "Secret ID of an ACL token.", schema: { type: "string" } },
};

/** The shared parameters of reads, paged lists and writes. */
const READ = ["region", "namespace", "index", "wait", "stale", "max_stale", "consistent", "pretty", "token"];
const LIST = [...READ, "prefix", "filter", "per_page", "next_token", "reverse"];
const WRITE = ["region", "namespace", "idempotencyKey", "token"];

/** Describes a query parameter. Shared parameters omit `name`, which `components` fills in. */
function query(description: string, schema: JsonSchema, name = ""): JsonSchema {
  return { name, in: "query", description, schema };
}

function flag(description: string): JsonSchema {
  return { ...query(description, { type: "string" }), allowEmptyValue: true };
}

/** The shared parameters, with each missing `name` filled in from its key. */
function components(): Record<string, JsonSchema> {
  return Object.fromEntries(
    Object.entries(PARAMETERS).map(([name, parameter]) => [name, { ...parameter, name: parameter.name || name }]),
  );
}

export type JsonSchema = Readonly<Record<string, unknown>>;

/** The schemas of these messages and of all messages nested in them, by name. */
function schemasOf(messages: Iterable<string>): Record<string, JsonSchema> {
  const found: Record<string, JsonSchema> = {};
  const open = [...messages];
  for (let name = open.pop(); name !== undefined; name = open.pop()) {
    if (own(found, name) !== undefined) continue;
    const fields = fieldsOf(name);
    setOwn(found, name, messageSchema(fields));
    for (const { message } of fields) if (message !== undefined) open.push(message);
  }
  return Object.fromEntries(Object.entries(found).sort(([a], [b]) => (a < b ? -1 : 1)));
}

function reference(message: string): JsonSchema {
  return { $ref: `#/components/schemas/${message}` };
}

function fieldsOf(message: string): readonly FieldSchema[] {
  const fields = own(schema, message);
  if (fields === undefined) throw new Error(`no message ${message} in the contract`);
  return fields;
}

function messageSchema(fields: readonly FieldSchema[]): JsonSchema {
  // Wrapper messages such as StringList appear in JSON as a bare list.
  if (fields.length === 1 && fields[0]?.name === "Values") return listOf(valueSchema(fields[0]));
  return { type: "object", properties: Object.fromEntries(fields.map((field) => [field.name, fieldSchema(field)])) };
}

function fieldSchema(field: FieldSchema): JsonSchema {
  const value = valueSchema(field);
  if (field.shape === "list") return listOf(value);
  if (field.shape === "map") return { type: ["object", "null"], additionalProperties: value };
  if (field.kind === "message") return { anyOf: [value, { type: "null" }] };
  return field.optional && typeof value.type === "string" ? { ...value, type: [value.type, "null"] } : value;
}

/** Lists are nullable: the API returns an empty list as null, and accepts null as an empty list. */
function listOf(items: JsonSchema): JsonSchema {
  return { type: ["array", "null"], items };
}

function valueSchema({ kind, message }: FieldSchema): JsonSchema {
  switch (kind) {
    case "message":
      return reference(message as string);
    case "string":
      return { type: "string" };
    case "bool":
      return { type: "boolean" };
    case "int32":
      return { type: "integer", format: "int32" };
    case "uint32":
      return { type: "integer", minimum: 0, maximum: 4_294_967_295 };
    case "int64":
      return { type: "integer", format: "int64" };
    case "uint64":
      return { type: "integer", minimum: 0 };
    case "double":
      return { type: "number" };
    case "bytes":
      return { type: ["string", "null"], contentEncoding: "base64" };
    case "time":
      return { type: "string", format: "date-time" };
    case "struct":
      return { type: ["object", "null"] };
    case "value":
      return {};
  }
}
