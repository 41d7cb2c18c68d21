// Protects against cross-site requests. A browser lets any web page send requests to any reachable address, including
// an agent on loopback. Without these checks, a page that a developer visits could run commands.
import type { IncomingHttpHeaders, IncomingMessage } from "node:http";
import { TLSSocket } from "node:tls";
import { parseParams, queryOf } from "@steppe/api";
import { isLoopback, quote, SteppeError } from "@steppe/model";
import type { FastifyInstance } from "fastify";
import type { CompleteOptions } from "../options.ts";
import type { AppContext } from "../request.ts";
import { isUpgrade } from "./websockets.ts";

const ADDRESS = /^(\[[\da-f:.]+\]|[\d.]+|localhost)(:\d+)?$/i;
const NOT_ALLOWED = "websocket: request origin not allowed by Upgrader.CheckOrigin";
const NO_ACLS =
  "The servers have ACLs off, so this agent answers only on loopback. Set acl.enabled on the servers, or insecure = true on this agent";

type Options = Pick<CompleteOptions, "allowedOrigins">;

/** Rejects a request or websocket upgrade if its origin or host is not allowed, or its query cannot be parsed. */
export function admission(app: FastifyInstance, context: AppContext): void {
  app.addHook("preValidation", ({ api, method, raw }, reply, done) => {
    if (api.match === undefined) return done();
    const { routes } = api.match;
    // A GET that is declared in one `Route` with PUT, such as /v1/client/gc, has side effects and counts as a write.
    const isRead = (method === "GET" || method === "HEAD") && routes.get("GET") !== routes.get("PUT");
    const hasAcls = context.deps.hasAcls();
    // A node agent that is secured in its own configuration must not open servers that are not.
    if (!hasAcls && !context.options.insecure && isOnNetwork(raw)) throw new SteppeError("permission-denied", NO_ACLS);
    checkHost(raw, context.options.hostNames, hasAcls);
    if (!isRead || isUpgrade(reply)) checkOrigin(raw.headers, context.options);
    api.params = parseParams(queryOf(raw.url));
    done();
  });
}

/** The Task API's Unix socket has no address. */
function isOnNetwork({ socket: { localAddress } }: IncomingMessage): boolean {
  return localAddress !== undefined && !isLoopback(localAddress);
}

/**
 * Guards against DNS rebinding: a site that points its name at the agent's address is same-origin with the agent. With
 * ACLs, such a page lacks a token, but could still bootstrap them over loopback.
 */
export function checkHost(request: IncomingMessage, hostNames: readonly string[], hasAcls: boolean): void {
  const { headers, socket } = request;
  const { host = "" } = headers;
  const isExposed = isLoopback(socket.localAddress) || (!hasAcls && isOnNetwork(request));
  if (!isExposed || host === "" || ADDRESS.test(host)) return;
  const name = host.toLowerCase().replace(/:\d*$/, "");
  if (hostNames.includes(name) || (socket instanceof TLSSocket && socket.getX509Certificate()?.checkHost(name))) return;
  const text = `Host ${quote(host)} is not a name of this agent: add it to http_host_names to allow it`;
  throw new SteppeError("permission-denied", text);
}

/** For a request that may change something. */
function checkOrigin(headers: IncomingHttpHeaders, options: Options): void {
  if (!isForeign(headers, options)) return;
  const { origin, upgrade } = headers;
  const text = `cross-origin writes from ${origin ?? "other sites"} are not allowed: add the origin to cors.allowed_origins`;
  throw new SteppeError("permission-denied", upgrade === undefined ? text : NOT_ALLOWED);
}

/**
 * Follows Go's `http.CrossOriginProtection`. Only browsers send Origin and Sec-Fetch-Site, and web pages cannot set
 * those headers.
 */
function isForeign(headers: IncomingHttpHeaders, { allowedOrigins }: Options): boolean {
  const { origin, host = "" } = headers;
  if (allowedOrigins.includes("*") || (origin !== undefined && allowedOrigins.includes(origin))) return false;
  const site = headers["sec-fetch-site"];
  if (site !== undefined) return site !== "same-origin" && site !== "none";
  return origin !== undefined && !(URL.canParse(origin) && new URL(origin).host === host.toLowerCase());
}
