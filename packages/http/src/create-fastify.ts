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
  // Fastify has separate types for HTTPS and HTTP apps, but they agree in everything that is used here.
  return app as unknown as FastifyInstance;
}

const FASTIFY_OPTIONS = {
  logger: false,
  exposeHeadRoutes: false,
  forceCloseConnections: "idle",
  return503OnClosing: false,
  keepAliveTimeout: 120_000,
  // Limits only the time to receive a request. No timeout here covers the response, so queries can block.
  requestTimeout: 60_000,
  // Disabled, or fastify would start a timer for each route that it registers.
  pluginTimeout: 0,
  http: {
    ServerResponse: RawResponse,
    // Allows a 64 KiB URL, which a filter with non-ASCII IDs can reach, plus 64 KiB of headers.
    maxHeaderSize: 128 * 1024,
    ...upgradeOptions(process.versions.node),
    // Skips creating and draining a stream for a request without a body, which saves a fifth of a bare GET's CPU.
    optimizeEmptyRequests: true,
    // How often Node checks connections for requests that have timed out.
    connectionsCheckingInterval: 1000,
  },
  // No route has a schema, so these stubs keep fastify from loading its compilers (about a hundred files).
  schemaController: { compilersFactory: { buildValidator: noSchemas, buildSerializer: noSchemas } },
  connectionTimeout: 0,
  // A hook in `plugins/admission.ts` parses the query string instead, because a hook can reject the request.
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
  // Close silently if the client is gone, or opened the connection in advance and never sent anything.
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
