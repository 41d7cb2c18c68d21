import type { Socket } from "node:net";
import Fastify, { type FastifyInstance, type FastifyReply, type FastifyRequest } from "fastify";
import type { HttpTls } from "./options.ts";
import { isUpgrade } from "./plugins/websockets.ts";
import { RawResponse } from "./reply/raw-response.ts";
import { upgradeOptions } from "./upgrade-options.ts";

export function createFastify(tls: HttpTls | undefined): FastifyInstance {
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
  // Fastify would start a timer for each route that it registers.
  pluginTimeout: 0,
  http: {
    ServerResponse: RawResponse,
    // A URL of 64 KiB, as IDs of any script in a filter make it, and as much of headers.
    maxHeaderSize: 128 * 1024,
    ...upgradeOptions(process.versions.node),
    // A request without a body has no stream of one to make and to drain: a fifth of the CPU of a bare GET.
    optimizeEmptyRequests: true,
    // How often connections are looked through for requests that are late.
    connectionsCheckingInterval: 1000,
  },
  // No route has a schema: the compilers and their hundred files are not loaded.
  schemaController: { compilersFactory: { buildValidator: noSchemas, buildSerializer: noSchemas } },
  connectionTimeout: 0,
  // Parameters are parsed on admission, which can refuse them.
  routerOptions: { querystringParser: () => ({}) },
  frameworkErrors: refuseUrl,
  clientErrorHandler: refuseBytes,
} as const;

function noSchemas(): never {
  throw new Error("routes have no schemas");
}

/** Answers a request whose path cannot be decoded. */
function refuseUrl(_error: Error, _request: FastifyRequest, reply: FastifyReply): void {
  const [status, text] = isUpgrade(reply) ? [404, ""] : [400, "Invalid percent-encoding in path"];
  reply.code(status).send(text);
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
