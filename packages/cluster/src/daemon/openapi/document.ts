// The control API's OpenAPI document, made from the table of routes that the server uses.
import { type Optional, ref, type Schema, schemaOf } from "./json-schema.ts";
import { schemas } from "./schemas.ts";

const DESCRIPTION = `Inspects a local cluster of \`steppe cluster up\`, and injects faults into it. It listens on loopback. A
cluster with access control requires its management token. The same port is an HTTP proxy: \`CONNECT host:port\` opens a tunnel to a task's address.`;

/** A schema for each media type. */
type Content = Readonly<Record<string, Schema>>;

export interface RouteDescription<Query extends string = string> {
  /** The OpenAPI `operationId`, after which generated clients name their methods. */
  readonly id: string;
  readonly summary: string;
  readonly query?: Readonly<Record<Query, Schema | Optional>>;
  readonly body?: Content;
  /** Default: the response has no body. */
  readonly returns?: Content;
}

/** The keys of `routes` are `METHOD /path`. */
export function openApiDocument(
  routes: Readonly<Record<string, RouteDescription>>,
  version: string,
  url: string,
): object {
  const paths = new Map<string, object>();
  for (const [key, route] of Object.entries(routes)) {
    const [method = "", path = ""] = key.split(" ");
    paths.set(path, { ...paths.get(path), [method.toLowerCase()]: operationOf(route) });
  }
  return {
    openapi: "3.1.0",
    info: {
      title: "Steppe cluster control API",
      version,
      description: DESCRIPTION,
      license: { name: "Apache-2.0", identifier: "Apache-2.0" },
    },
    servers: [{ url }],
    paths: Object.fromEntries(paths),
    security: [{}, { token: [] }],
    components: {
      schemas: schemas(),
      securitySchemes: { token: { type: "apiKey", in: "header", name: "X-Nomad-Token" } },
    },
  };
}

function operationOf({ id, summary, query = {}, body, returns }: RouteDescription): object {
  return {
    operationId: id,
    summary,
    parameters: Object.entries(query).map(([name, parameter]) => {
      const { description, ...schema } = schemaOf(parameter);
      return { name, in: "query", required: parameter.optional === undefined, description, schema };
    }),
    requestBody: body && { required: true, content: contentOf(body) },
    responses: {
      "200": { description: "Done.", content: returns && contentOf(returns) },
      default: { description: "Rejected or failed.", content: contentOf({ "application/json": ref("Error") }) },
    },
  };
}

function contentOf(content: Content): object {
  return Object.fromEntries(Object.entries(content).map(([type, schema]) => [type, { schema }]));
}
