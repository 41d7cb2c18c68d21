import { posix } from "node:path";
import { type HttpReply, textReply } from "@steppe/api";
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import { covers, type Match, matchSuffix, type Path, pathsOf } from "../paths.ts";
import { type AppContext, IncomingRequest } from "../request.ts";
import { type Route, redirect } from "../route.ts";
import { compress } from "./compression.ts";
import { isUpgrade } from "./websockets.ts";

declare module "fastify" {
  interface FastifyContextConfig {
    path?: Path;
  }
}

/**
 * In `Allow` header order. A known path returns 405 for a method of this list that the path does not support, and 404
 * for a method outside this list.
 */
const METHODS = ["GET", "PUT", "POST", "DELETE", "PATCH", "HEAD", "OPTIONS"];

/** What surrounds the path in a request's target: the origin that is sent to a proxy, and the query. */
const NOT_PATH = /^https?:\/\/[^/?#]*|[?#].*/gis;

/** Registers a fastify route for each path. */
export function routing(app: FastifyInstance, context: AppContext, routes: readonly Route[]): void {
  const paths = pathsOf(routes);
  // Bypass fastify's body parsers. Handlers read bodies themselves, and ignore even a malformed Content-Type.
  for (const method of METHODS) app.addHttpMethod(method, { hasBody: false, overrideExisting: true });
  app.decorateRequest("api");
  app.addHook("onRequest", (request, reply, done) => {
    const match = matchOf(request, paths);
    const isServed = !isUpgrade(reply) || (match?.routes.get("GET")?.websocket !== undefined && match.id !== "");
    request.api = new IncomingRequest(context, request.raw, reply.raw, isServed ? match : undefined);
    done();
  });
  // A route's own hooks run after the app's, so the plugins' hooks see the body before it is compressed.
  const hooks: object = { onSend: compress };
  const wildcards = paths.filter(({ hasId }) => hasId);
  // Register the shortest paths first, because the router recompiles a tree node each time it splits one.
  for (const path of paths.toReversed()) {
    // Also register the methods of wildcard routes that match this path, or `DELETE /v1/acl/token/self` would reach
    // `/v1/acl/token/*` and delete a token "self".
    const endpoints = [path, ...wildcards.filter((it) => covers(it, path.prefix))].flatMap((it) => it.endpoints);
    const method = METHODS.filter((name) => endpoints.some((it) => it.routes.has(name)));
    app.route({ method, url: path.hasId ? `${path.prefix}*` : path.prefix, config: { path }, handler, ...hooks });
  }
  // HEAD, OPTIONS and 405 are handled here too. Registering them would slow startup, because the router compiles code
  // for each method of each path.
  app.setNotFoundHandler(hooks, handler);
}

function matchOf(request: FastifyRequest, paths: readonly Path[]): Match | undefined {
  const { path } = request.routeOptions.config;
  // The router's wildcard parameter does not tell an encoded slash from a plain one.
  const segments = segmentsOf(request.url);
  if (path !== undefined) return matchSuffix(path, segments);
  if (!request.is404 || !METHODS.includes(request.method)) return undefined;
  const pathname = segments.map((it) => it.replaceAll("/", "%2F")).join("/");
  const known = paths.find((it) => covers(it, pathname));
  return known && matchSuffix(known, segments);
}

function segmentsOf(url: string): string[] {
  const segments = url.replace(NOT_PATH, "").split("/");
  return url.includes("%") ? segments.map(decodeURIComponent) : segments;
}

function routeOf({ routes }: Match, method: string): Route | undefined {
  return routes.get(method === "HEAD" ? "GET" : method);
}

async function handler(request: FastifyRequest, reply: FastifyReply): Promise<void> {
  if (isUpgrade(reply) && request.api.match !== undefined) return reply.upgrade();
  const streaming = reply.answer(isUpgrade(reply) ? textReply(404, "") : await answerOf(request));
  if (streaming !== undefined) await streaming;
  // Fastify would send an empty reply if the handler ended while an `onSend` hook is still at work.
  if (!reply.sent) await reply;
}

function answerOf({ api, method, url }: FastifyRequest): HttpReply | Promise<HttpReply> {
  const { match } = api;
  if (match === undefined) return notFound(method, url);
  if (method !== "OPTIONS") return routeOf(match, method)?.handle(api) ?? textReply(405, "Invalid method");
  const Allow = [...METHODS.filter((name) => routeOf(match, name)), "OPTIONS"].join(", ");
  return { status: 204, headers: { Allow }, body: "" };
}

/** A path with extra slashes or dots is redirected to its clean form, as in Nomad. */
function notFound(method: string, url: string): HttpReply {
  const path = url.split("?")[0] ?? "";
  const clean = posix.normalize(path);
  if (clean === path || !path.startsWith("/")) return textReply(404, "");
  // Clients turn a write into a GET when they follow a 301.
  return redirect(method === "GET" ? 301 : 308, clean + url.slice(path.length));
}
