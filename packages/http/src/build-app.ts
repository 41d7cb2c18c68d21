import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { posix } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import Fastify, { type FastifyInstance, type FastifyReply, type FastifyRequest } from "fastify";
import { capConnections } from "./connection-cap.ts";
import { type AppContext, HttpExchange } from "./http-exchange.ts";
import { Lifecycle } from "./lifecycle.ts";
import type { HttpNeeds } from "./needs.ts";
import { type CompleteOptions, completeOptions, type HttpOptions, type HttpTls } from "./options.ts";
import { pageResources } from "./page.ts";
import { ListTexts } from "./reply/list-texts.ts";
import { findRow, type Methods, type Resource, ResourceTable } from "./resource.ts";
import { ROUTES } from "./routes.ts";
import { TerminalCalls } from "./terminal-calls.ts";

// Methods that reach a handler. A resource that does not support one answers 405.
const METHODS = ["GET", "HEAD", "PUT", "POST", "DELETE", "PATCH", "OPTIONS"] as const;
const RESOURCES = new ResourceTable(ROUTES);

/** The HTTP API over the given services. It never listens; tests use `inject`. */
export function buildApp(needs: HttpNeeds, options: HttpOptions = {}): FastifyInstance {
  const complete = completeOptions(options);
  const context: { -readonly [Key in keyof AppContext]: AppContext[Key] } = {
    needs,
    options: complete,
    fixedHeaders: headersOf(complete),
    lifecycle: new Lifecycle(),
    lists: new ListTexts(needs.clock),
  };
  options.onChange?.((changed) => {
    context.options = completeOptions({ ...options, ...changed });
    context.fixedHeaders = headersOf(context.options);
  });
  const app = createFastify(options.tls);
  capConnections(app.server, () => context.options.connsPerClientMax, needs.clock, options.tls === undefined);
  // Handlers read bodies themselves: the API looks at no Content-Type, not even a malformed one.
  for (const method of METHODS) app.addHttpMethod(method, { hasBody: false, overrideExisting: true });
  const resources =
    complete.page === undefined ? RESOURCES : new ResourceTable([...ROUTES, ...pageResources(complete.page)]);
  app.route({
    method: [...METHODS],
    url: "*",
    handler: (request, reply) => {
      reply.hijack();
      const exchange = new HttpExchange(context, request.raw, reply.raw);
      const found = resources.find((request.params as { "*": string })["*"]);
      void (found ? serve(exchange, found.resource, found.rest) : serveElsewhere(exchange, request.raw.url));
    },
  });
  app.setNotFoundHandler((request, reply) => {
    reply.hijack();
    void serveElsewhere(new HttpExchange(context, request.raw, reply.raw), request.raw.url);
  });
  const terminals = new TerminalCalls(context);
  app.server.on("upgrade", (request, socket, head) => terminals.upgrade(request, socket, head));
  app.addHook("preClose", async () => {
    terminals.close();
    context.lifecycle.close(
      needs.clock,
      context.options.closeGraceMs,
      () => app.server.closeAllConnections(),
      () => app.server.closeIdleConnections(),
    );
  });
  app.addHook("onClose", async () => context.lifecycle.closed());
  return app;
}

function headersOf({ responseHeaders }: CompleteOptions): readonly string[] {
  return Object.entries(responseHeaders).flat();
}

function createFastify(tls: HttpTls | undefined): FastifyInstance {
  if (tls === undefined) return Fastify(FASTIFY_OPTIONS);
  const { identity, verifyClient } = tls;
  const secure = { minVersion: identity.minVersion, requestCert: verifyClient, rejectUnauthorized: verifyClient };
  const app = Fastify({ ...FASTIFY_OPTIONS, https: { ...FASTIFY_OPTIONS.http, ...identity.material, ...secure } });
  identity.onReplace((material) => app.server.setSecureContext({ ...material, minVersion: identity.minVersion }));
  // An HTTPS server is an HTTP server in all that is used of it here; fastify's types keep them apart.
  return app as unknown as FastifyInstance;
}

const FASTIFY_OPTIONS = {
  logger: false,
  exposeHeadRoutes: false,
  forceCloseConnections: "idle",
  return503OnClosing: false,
  keepAliveTimeout: 120_000,
  // For receiving a request; none of these limits how long a reply may take, so a blocking query is free of them.
  requestTimeout: 60_000,
  http: {
    // A URL of 64 KiB, as IDs of any script in a filter make it, and as much of headers.
    maxHeaderSize: 128 * 1024,
    // Java's client offers to switch to HTTP/2 with each request: only websockets are upgraded, others just answered.
    shouldUpgradeCallback: ({ headers }: IncomingMessage) => headers.upgrade?.toLowerCase() === "websocket",
    // A request without a body has no stream of one to make and to drain: a fifth of the CPU of a bare GET.
    optimizeEmptyRequests: true,
    // How often connections are looked through for requests that are late.
    connectionsCheckingInterval: 1000,
  },
  // No route has a schema: the compilers and their hundred files are not loaded.
  schemaController: { compilersFactory: { buildValidator: noSchemas, buildSerializer: noSchemas } },
  connectionTimeout: 0,
  // Parameters are read by HttpExchange, which can refuse them.
  routerOptions: { querystringParser: () => ({}) },
  frameworkErrors: refuseUrl,
  clientErrorHandler: refuseBytes,
} as const;

function noSchemas(): never {
  throw new Error("routes have no schemas");
}

/** Never rejects. `rest`: what follows the resource's path. */
async function serve(exchange: HttpExchange, resource: Resource, rest: string): Promise<void> {
  const beganMs = exchange.needs.clock.monotonicMs();
  const { method } = exchange;
  exchange.begin();
  try {
    const found = findRow(resource, rest);
    if (found === undefined) return await notFound(exchange);
    const { methods } = found.row;
    const name = method === "HEAD" ? "GET" : method;
    // Some actions can be taken by GET as well.
    exchange.enter(name !== "GET" || methods.GET === methods.PUT);
    if (method === "OPTIONS") return exchange.options(allowed(methods));
    const handler = Object.hasOwn(methods, name) ? methods[name as keyof typeof methods] : undefined;
    exchange.id = found.id;
    await afterReading();
    await (handler === undefined ? exchange.text(405, "Invalid method") : handler(exchange, found.id));
  } catch (error) {
    await fail(exchange, error);
  } finally {
    exchange.done();
    const { needs, isHeld, status } = exchange;
    if (!isHeld) needs.served?.(resource.path, method, status, needs.clock.monotonicMs() - beganMs);
  }
}

let endOfReading: Promise<void> | undefined;

/**
 * Resolves when the event loop has read all sockets that are ready. Requests that came together then take each step
 * together, and their replies go out in a row: a third less CPU for each than one by one between the reads.
 */
function afterReading(): Promise<void> {
  endOfReading ??= nextTurn().then(() => {
    endOfReading = undefined;
  });
  return endOfReading;
}

function allowed(methods: Methods): string[] {
  const names = Object.keys(methods);
  return [...names, ...(names.includes("GET") ? ["HEAD"] : []), "OPTIONS"];
}

async function fail(exchange: HttpExchange, error: unknown): Promise<void> {
  try {
    await exchange.fail(error);
  } catch (another) {
    exchange.abandon(another);
  }
}

/** A path that a client put together with a slash or dots too many is told as it should be, as Nomad does. */
function serveElsewhere(exchange: HttpExchange, url = ""): void | Promise<void> {
  const path = url.split("?")[0] ?? "";
  const clean = posix.normalize(path);
  if (clean === path || !path.startsWith("/")) return notFound(exchange);
  // Clients make a GET of a write that is sent on with 301.
  return exchange.redirect(exchange.method === "GET" ? 301 : 308, clean + url.slice(path.length));
}

function notFound(exchange: HttpExchange): void | Promise<void> {
  return exchange.text(404, "");
}

/** Answers a request whose path cannot be decoded. */
function refuseUrl(_error: Error, _request: FastifyRequest, reply: FastifyReply): void {
  const text = "Invalid percent-encoding in path";
  reply.hijack();
  reply.raw.writeHead(400, { "Content-Type": "text/plain; charset=utf-8", "Content-Length": text.length });
  reply.raw.end(text);
}

/** Answers bytes that are not an HTTP request, and requests that did not arrive in time. */
function refuseBytes(error: Error & { code?: string }, socket: Socket): void {
  // A connection that was opened ahead and never used gets no answer: nobody would expect one.
  if (error.code === "ECONNRESET" || !socket.writable || socket.bytesRead === 0) {
    socket.destroy();
    return;
  }
  const status =
    error.code === "ERR_HTTP_REQUEST_TIMEOUT"
      ? "408 Request Timeout"
      : error.code === "HPE_HEADER_OVERFLOW"
        ? "431 Request Header Fields Too Large"
        : "400 Bad Request";
  const head = ["Content-Type: text/plain; charset=utf-8", `Content-Length: ${status.length}`, "Connection: close"];
  socket.end(`HTTP/1.1 ${status}\r\n${head.join("\r\n")}\r\n\r\n${status}`);
}
