// Resolves the declarations of routes to schemas. Both the OpenAPI document and the client's types start from here.
import { BYTES } from "@steppe/api";
import { own } from "@steppe/model";
import * as contract from "@steppe/proto";
import type { Route } from "../route.ts";
import { LIST, type Parameter, query, READ, WRITE } from "./parameters.ts";
import { type Schema, Schemas } from "./schemas.ts";

export interface DescribedRoute {
  readonly route: Route;
  /** The HTTP methods. */
  readonly methods: readonly string[];
  readonly path: string;
  /** Whether it takes a blocking query. */
  readonly isBlocking: boolean;
  readonly isPaged: boolean;
  readonly isQueueable: boolean;
  /** Keys of `PARAMETERS`. */
  sharedParameters(method: string): string[];
  readonly ownParameters: readonly Parameter[];
  readonly body: Schema | typeof BYTES | undefined;
  readonly response: Schema | undefined;
  readonly failures: readonly { readonly status: string; readonly description: string; readonly schema: Schema }[];
}

export interface DescribedRoutes {
  readonly described: readonly DescribedRoute[];
  /** Sorted by name. */
  readonly schemas: ReadonlyMap<string, Schema>;
  /** The names of the schemas that requests can carry, and of those that responses can. */
  readonly inRequests: ReadonlySet<string>;
  readonly inResponses: ReadonlySet<string>;
}

/** The name of each message, by its codec. */
const MESSAGES: ReadonlyMap<unknown, string> = new Map(Object.entries(contract).map(([name, codec]) => [codec, name]));

export function describeRoutes(routes: readonly Route[]): DescribedRoutes {
  const schemas = new Schemas();
  const described = routes.map((route) => describe(route, schemas));
  return {
    described,
    schemas: new Map([...schemas.named].sort(([a], [b]) => (a < b ? -1 : 1))),
    inRequests: schemas.reachedFrom(described.flatMap(({ body }) => (typeof body === "object" ? body : []))),
    inResponses: schemas.reachedFrom(described.flatMap(({ response }) => response ?? [])),
  };
}

function describe(route: Route, schemas: Schemas): DescribedRoute {
  const { method, body, params = {} } = route;
  const [methods = "", path = ""] = route.route.split(" ");
  const { json, failures = {} } = route.returns || {};
  const isQuery = method?.kind === "read" || method?.kind === "list";
  const isPaged = method?.kind === "list" && method.paging !== false;
  const isQueueable = method?.kind === "write" && method.queueable !== false;
  const response = json === undefined ? undefined : schemas.of(json, MESSAGES.get(method?.responseType));
  if (response?.items && method && "merged" in method && method.merged) schemas.labelWithRegion(response.items);
  return {
    route,
    methods: methods.split("|"),
    path,
    isBlocking: isQuery && methods.startsWith("GET") && "Meta" in method.responseType.create(),
    isPaged,
    isQueueable,
    sharedParameters(verb) {
      const isRead = method === undefined ? verb === "GET" : method.kind !== "write";
      const shared = isPaged ? LIST : isRead ? READ : [...WRITE, ...(isQueueable ? ["queue"] : [])];
      // A route's own parameter overrides a shared parameter of the same name.
      return shared.filter((name) => own(params, name) === undefined);
    },
    ownParameters: Object.entries(params).map(([name, docs]) => {
      const [shape, description = ""] = typeof docs === "string" ? ["string", docs] : docs;
      return query(description, schemas.of(shape), name);
    }),
    body: body === undefined || body === BYTES ? body : schemas.of(body, MESSAGES.get(method?.requestType)),
    response,
    failures: Object.entries(failures).map(([status, [description, shape = json ?? "null"]]) => {
      return { status, description, schema: schemas.of(shape) };
    }),
  };
}
