// IDs may hold slashes, and fastify's router matches those only with a trailing wildcard. So all routes that differ only
// after the ID share one fastify route, such as `/v1/job/*`, and are told apart by their suffix.
import { operationsOf, type Route } from "./route.ts";

/** A fixed path, or the part of a path before the ID. */
export interface Path {
  readonly prefix: string;
  readonly hasId: boolean;
  /** Longest suffix first. */
  readonly endpoints: Endpoint[];
}

interface Endpoint {
  readonly suffix: string;
  /** Keyed by HTTP method. */
  readonly routes: Map<string, Route>;
}

export interface Match {
  readonly prefix: string;
  readonly id: string;
  readonly routes: ReadonlyMap<string, Route>;
}

/** Groups the routes by prefix, longest first. Throws if two routes have the same method and path. */
export function pathsOf(routes: readonly Route[]): Path[] {
  const paths = new Map<string, Path>();
  for (const { method, path: template, route } of routes.flatMap(operationsOf)) {
    const [prefix = "", suffix = ""] = template.split("{id}");
    const path = paths.get(prefix) ?? { prefix, hasId: prefix !== template, endpoints: [] };
    paths.set(prefix, path);
    const endpoint = path.endpoints.find((it) => it.suffix === suffix);
    if (endpoint === undefined) path.endpoints.push({ suffix, routes: new Map([[method, route]]) });
    else if (endpoint.routes.has(method)) throw new Error(`route ${method} ${template} is declared twice`);
    else endpoint.routes.set(method, route);
  }
  for (const { endpoints } of paths.values()) endpoints.sort((a, b) => b.suffix.length - a.suffix.length);
  return [...paths.values()].sort((a, b) => b.prefix.length - a.prefix.length);
}

export function covers({ prefix, hasId }: Path, pathname: string): boolean {
  return hasId ? pathname.startsWith(prefix) : pathname === prefix;
}

/**
 * `rest` is the decoded path after the prefix. As in Nomad, an ID that itself ends in a route's suffix, such as
 * `/plan`, is unreachable.
 */
export function matchSuffix({ prefix, endpoints }: Path, rest: string): Match | undefined {
  const endpoint = endpoints.find(({ suffix }) => rest.endsWith(suffix));
  return endpoint && { prefix, id: rest.slice(0, rest.length - endpoint.suffix.length), routes: endpoint.routes };
}
