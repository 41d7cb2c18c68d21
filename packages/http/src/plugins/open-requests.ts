// Bounds the requests whose responses have not been sent, on each connection and in all.
//
// 1. A request beyond a bound is refused before its body is read.
// 2. Responses go in the order of the requests. So a refusal for a connection's bound also ends that connection's
//    blocking queries and streams, behind which it would wait for minutes.
// 3. Node stops reading a connection once 64 KiB of responses wait on it. Until then a pipelined refusal holds memory
//    like any request, so a connection that pipelines while there is no room at all is closed.
// 4. A connection may have waited in the kernel until its client gave up. That shows only at the second read, so its
//    first requests wait for one turn of the event loop.
// 5. A connection gets one refusal for each `Retry-After`. Callers that retry at once would otherwise take all the time.
import type { Socket } from "node:net";
import { timer } from "@steppe/concurrency";
import { RETRY_AFTER_MS } from "@steppe/model";
import type { FastifyInstance } from "fastify";
import type { AppContext, IncomingRequest } from "../request.ts";
import { isUpgrade } from "./websockets.ts";

/** Only a client that pipelines has more than one. */
const PER_CONNECTION = 128;

/** How an operator and a load balancer see the overload. */
export function isAlwaysServed(url: string): boolean {
  return /^\/v1\/(agent\/health|metrics)(\?|$)/.test(url);
}

class Connection {
  /** In the order of their responses. */
  readonly open: IncomingRequest[] = [];
  isNew = true;
  /** When its last refusal was sent, or will be. */
  refusedMs = Number.NEGATIVE_INFINITY;

  constructor(socket: Socket) {
    setImmediate(() => (this.isNew = false));
    const abandon = (): void => {
      for (const request of this.open.splice(0)) request.abandon();
    };
    // Node sends nothing after `end`. A response's own `close` comes turns later, or never if it waits behind another.
    socket.once("end", abandon).once("close", abandon);
  }

  readonly answered = (): void => this.open.shift()?.ticket?.close();
}

/** Must be added after `routing`, whose hook creates `request.api`. */
export function openRequests(app: FastifyInstance, { capacity, deps: { clock } }: AppContext): void {
  const connections = new WeakMap<Socket, Connection>();
  const track = (socket: Socket): Connection => {
    const connection = new Connection(socket);
    connections.set(socket, connection);
    return connection;
  };

  app.addHook("onRequest", ({ api, raw }, reply, done) => {
    const { socket, url = "" } = raw;
    if (isUpgrade(reply)) {
      if (!capacity.hasRoom("held")) return done(capacity.refusal("requests"));
      const ticket = capacity.enter("held");
      socket.once("close", () => ticket.close());
      return done();
    }
    const { open, isNew, answered } = connections.get(socket) ?? track(socket);
    const count = open.length;
    const isFull = !capacity.hasRoom("short") && (count > 0 || !isAlwaysServed(url));
    const limit = isFull ? "requests" : count >= PER_CONNECTION ? "connection" : undefined;
    open.push(api);
    api.ticket = capacity.enter("short");
    reply.raw.on("close", answered);
    if (limit === undefined) return isNew ? void setImmediate(done) : done();
    if (isFull && count >= PER_CONNECTION) socket.destroy();
    // Any further ones were refused.
    for (const request of open.slice(0, PER_CONNECTION)) request.refuseToBlock(limit);
    done(capacity.refusal(limit));
  });

  app.addHook("onSend", ({ api, raw }, reply, _body, done) => {
    const isRefusal = reply.statusCode === 429 && reply.hasHeader("retry-after");
    const connection = isRefusal ? connections.get(raw.socket) : undefined;
    // Pipelined refusals must be sent, or Node would go on reading (rule 3).
    if (connection === undefined || connection.open.length > 1) return done();
    const nowMs = clock.monotonicMs();
    connection.refusedMs = Math.max(nowMs, connection.refusedMs + RETRY_AFTER_MS);
    if (connection.refusedMs === nowMs) return done();
    // Otherwise the waiting refusals could fill the room by themselves.
    api.ticket?.close();
    timer(clock, connection.refusedMs - nowMs, done);
  });
}
