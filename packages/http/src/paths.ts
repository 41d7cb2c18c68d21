// IDs may hold slashes, and fastify's router matches those only with a trailing wildcard. So all routes that differ only
// after the ID share one fastify route, such as `/v1/job/*`, and are told apart by their suffix.
import { operationsOf, type Route } from "./route.ts";

/** A fixed path, or the part of a path before the ID. */
export interface Path {
  readonly prefix: string;
  readonly hasId: boolean;
  /** The number of slashes in the prefix. */
  readonly depth: number;
  /** Longest suffix first. */
  readonly endpoints: Endpoint[];
}

interface Endpoint {
  /** The segments after the ID. */
  readonly suffix: readonly string[];
  /** Keyed by HTTP method. */
  readonly routes: Map<string, Route>;
}

export interface Match {
  readonly prefix: string;
  readonly id: string;
  /** The ID, split at the slashes that were not encoded. */
  readonly idSegments: readonly string[];
  readonly routes: ReadonlyMap<string, Route>;
}

/** Groups the routes by prefix, longest first. Throws if two routes have the same method and path. */
export function pathsOf(routes: readonly Route[]): Path[] {
  const paths = new Map<string, Path>();
  for (const { method, path: template, route } of routes.flatMap(operationsOf)) {
    const [prefix = "", after = ""] = template.split("{id}");
    const suffix = after.split("/").slice(1);
    const path = paths.get(prefix) ?? {
      prefix,
      hasId: prefix !== template,
      depth: prefix.split("/").length - 1,
      endpoints: [],
    };
    paths.set(prefix, path);
    const endpoint = path.endpoints.find((it) => it.suffix.join() === suffix.join());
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
 * `segments` are the decoded segments of the path, from its leading slash on. Only a slash that was not encoded begins
 * a suffix, so `a%2Fplan` is an ID.
 */
export function matchSuffix({ prefix, hasId, depth, endpoints }: Path, segments: readonly string[]): Match | undefined {
  const rest = segments.slice(depth);
  const endpoint = endpoints.find(
    ({ suffix }) => suffix.length < rest.length && suffix.every((it, n) => it === rest.at(n - suffix.length)),
  );
  if (endpoint === undefined) return undefined;
  const idSegments = hasId ? rest.slice(0, rest.length - endpoint.suffix.length) : [];
  return { prefix, id: idSegments.join("/"), idSegments, routes: endpoint.routes };
}
