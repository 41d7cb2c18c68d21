import type { FastifyInstance, FastifyReply } from "fastify";
import type { CorsOptions } from "../options.ts";
import { keepCase } from "../reply/raw-response.ts";
import type { AppContext } from "../request.ts";

/** The API's headers that a cross-origin page may send (`SENT`) and read (`READ`). */
const SENT = ["Content-Type", "Idempotency-Key", "X-Nomad-Token", "Authorization", "traceparent", "tracestate"];
const READ = [
  "X-Nomad-Index",
  "X-Nomad-LastContact",
  "X-Nomad-KnownLeader",
  "X-Nomad-NextToken",
  "Retry-After",
  "Steppe-Error-Code",
  "Steppe-Outcome",
  "Steppe-Missing-Regions",
  "Steppe-Copied-Regions",
  "Steppe-Trace-Id",
  "Steppe-Region",
  "Steppe-Server",
];

/** Adds the route's and the configured headers, and those of CORS, to every reply. */
export function responseHeaders(app: FastifyInstance, context: AppContext): void {
  app.addHook("onSend", (request, reply, _body, done) => {
    const { responseHeaders, cors } = context.options;
    if (reply.statusCode !== 204) append(reply, "vary", "Accept-Encoding");
    reply.headers(request.api.replyHeaders);
    for (const [name, value] of Object.entries(responseHeaders)) append(reply, keepCase(name), value);
    if (cors !== undefined) allowOrigin(reply, cors);
    done();
  });
}

/**
 * Avoids @fastify/cors: with reloadable options, it adds `Vary: Origin` to every response even if CORS is off. It also
 * takes over OPTIONS, and answers a preflight without `Allow`, and with success for an unknown path.
 */
function allowOrigin(reply: FastifyReply, cors: CorsOptions): void {
  const { origin } = reply.request.headers;
  const isOpen = cors.allowedOrigins.includes("*");
  // A cache must not give one origin's answer to another.
  if (!isOpen) append(reply, "vary", "Origin");
  if (origin === undefined || !(isOpen || cors.allowedOrigins.includes(origin))) return;
  append(reply, "access-control-allow-origin", isOpen ? "*" : origin);
  if (cors.allowCredentials) append(reply, "access-control-allow-credentials", "true");
  if (reply.request.method === "OPTIONS" && reply.statusCode === 204) {
    append(reply, "access-control-allow-methods", "GET, HEAD, PUT, POST, DELETE");
    append(reply, "access-control-allow-headers", [...SENT, ...cors.allowedHeaders].join(", "));
    append(reply, "access-control-max-age", String(Math.floor(cors.maxAgeMs / 1000)));
  } else append(reply, "access-control-expose-headers", READ.join(", "));
}

function append(reply: FastifyReply, name: string, value: string): void {
  const present = reply.getHeader(name);
  reply.header(name, present === undefined ? value : [present, value].flat());
}
