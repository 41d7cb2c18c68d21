// Generates the OpenAPI document from the route table, so that it describes exactly the routes that are served.
import { BYTES } from "@steppe/api";
import { own, setOwn } from "@steppe/model";
import type { Route } from "../route.ts";
import { type DescribedRoute, describeRoutes } from "./describe.ts";
import { ERROR_HEADERS, HEADERS, headersOf, QUEUED_HEADERS } from "./headers.ts";
import { PARAMETERS } from "./parameters.ts";
import type { Schema } from "./schemas.ts";

const DESCRIPTION = `Steppe's Nomad-compatible HTTP API. Every route accepts OPTIONS, and every GET route accepts HEAD.
IDs may contain slashes; routes are matched by the end of the path. Errors are plain text. Durations in bodies are integers of
nanoseconds unless a field says otherwise.`;

const TEXT: Schema = { type: "string" };

const ID = {
  name: "id",
  in: "path",
  required: true,
  description: "The ID, name or path of what the operation is about. It may contain slashes.",
  schema: TEXT,
};

const ERROR = {
  description: "Error message in plain text.",
  headers: ERROR_HEADERS,
  content: { "text/plain": { schema: TEXT } },
};

const QUEUED = {
  description: "The region is unreachable, and the write was queued for it.",
  headers: QUEUED_HEADERS,
  content: json({
    type: "object",
    properties: { QueuedWriteID: { type: "string", description: "ID of the queued write." } },
    required: ["QueuedWriteID"],
  }),
};

const SECURITY_SCHEMES = {
  token: { type: "apiKey", in: "header", name: "X-Nomad-Token", description: "Secret ID of an ACL token." },
  bearer: { type: "http", scheme: "bearer", description: "The same secret ID, in the Authorization header." },
};

export function openApiDocument(routes: readonly Route[], version: string): object {
  const { described, schemas, inRequests } = describeRoutes(routes);
  const paths: Record<string, Record<string, object>> = {};
  for (const it of described) {
    const operations = it.methods.map((method) => [method.toLowerCase(), operation(method, it)]);
    setOwn(paths, it.path, { ...own(paths, it.path), ...Object.fromEntries(operations) });
  }
  const named = [...schemas].map(([name, schema]) => [name, inRequests.has(name) ? forRequests(schema) : schema]);
  return {
    openapi: "3.1.0",
    info: {
      title: "Steppe",
      version,
      description: DESCRIPTION,
      license: { name: "Apache-2.0", identifier: "Apache-2.0" },
    },
    servers: [{ url: "/" }],
    // No token is needed without access control, nor for what the anonymous policy allows.
    security: [{ token: [] }, { bearer: [] }, {}],
    paths,
    components: {
      schemas: Object.fromEntries(named),
      parameters: PARAMETERS,
      headers: HEADERS,
      securitySchemes: SECURITY_SCHEMES,
      responses: { Error: ERROR, Queued: QUEUED },
    },
  };
}

function operation(method: string, described: DescribedRoute): object {
  const { path, route, body, ownParameters } = described;
  const content = body === BYTES ? { [BYTES]: {} } : body && json(forRequests(body));
  const error = { $ref: "#/components/responses/Error" };
  return {
    operationId: operationId(method, path),
    summary: route.summary,
    tags: [path.split("/")[2] ?? "root"],
    parameters: [
      ...(path.includes("{id}") ? [ID] : []),
      ...described.sharedParameters(method).map((name) => ({ $ref: `#/components/parameters/${name}` })),
      ...ownParameters,
    ],
    ...(content !== undefined && method !== "GET" && { requestBody: { content } }),
    responses: { ...responsesOf(described), "4XX": error, "5XX": error },
  };
}

function responsesOf(described: DescribedRoute): object {
  const {
    route: { returns },
    response,
    failures,
    isQueueable,
  } = described;
  if (returns === false) return {};
  const headers = headersOf(described);
  const { status = 200, textWith, raw = textWith ? ["text/plain"] : [], isStream } = returns;
  const content = { ...(response && json(response)), ...Object.fromEntries(raw.map((it) => [it, { schema: TEXT }])) };
  const hasBody = Object.keys(content).length > 0;
  const description = isStream
    ? "A stream. As JSON, a sequence of values with this schema."
    : hasBody
      ? "Done."
      : "No body.";
  return {
    [status]: { description, headers, ...(hasBody && { content }) },
    ...(isQueueable && { 202: { $ref: "#/components/responses/Queued" } }),
    ...Object.fromEntries(
      failures.map((it) => [it.status, { description: it.description, headers, content: json(it.schema) }]),
    ),
  };
}

function json(schema: Schema): object {
  return { "application/json": { schema } };
}

/** A job has one schema in both directions, so a schema that a request can carry requires only what a request needs. */
function forRequests({ required: _always, needs, properties, ...schema }: Schema): Schema {
  const nested = Object.entries(properties ?? {}).map(([name, it]) => [name, forRequests(it)]);
  return {
    ...schema,
    ...(properties && { properties: Object.fromEntries(nested) }),
    ...(needs && { required: needs }),
  };
}

function operationId(method: string, path: string): string {
  const words = path.split(/[^A-Za-z0-9]+/).filter((word) => word !== "" && word !== "v1");
  return [method.toLowerCase(), ...words]
    .map((word, n) => (n === 0 ? word : word[0]?.toUpperCase() + word.slice(1)))
    .join("");
}
