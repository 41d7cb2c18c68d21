// Bounds the requests whose responses have not been sent, on each connection and in all.
//
// 1. A request beyond a bound is refused before its body is read.
// 2. Responses go in the order of the requests. So a refusal for a connection's bound also ends that connection's
//    blocking queries and streams, behind which it would wait for minutes.
// 3. Node stops reading a connection once 64 KiB of responses wait on it. Until then a pipelined refusal holds memory
//    like any request, so a connection that pipelines while there is no room at all is closed.
// 4. A connection may have waited in the kernel until its client gave up. That shows only at the second read, so its
//    first requests wait for one turn of the event loop.
import type { Socket } from "node:net";
import type { FastifyInstance } from "fastify";
import type { AppContext, IncomingRequest } from "../request.ts";
import { isUpgrade } from "./websockets.ts";

/** Only a client that pipelines has more than one. */
const PER_CONNECTION = 128;

/** How an operator and a load balancer see the overload. */
const ALWAYS_SERVED = /^\/v1\/(agent\/health|metrics)(\?|$)/;

interface Connection {
  readonly admitted: Set<IncomingRequest>;
  readonly refused: Set<IncomingRequest>;
  isNew: boolean;
}

/** Must be added after `routing`, whose hook creates `request.api`. */
export function openRequests(app: FastifyInstance, { capacity }: AppContext): void {
  const connections = new WeakMap<Socket, Connection>();
  const connectionOf = (socket: Socket): Connection => {
    const known = connections.get(socket);
    if (known !== undefined) return known;
    const connection: Connection = { admitted: new Set(), refused: new Set(), isNew: true };
    setImmediate(() => (connection.isNew = false));
    connections.set(socket, connection);
    const abandon = (): void => {
      for (const request of [...connection.admitted, ...connection.refused]) request.abandon();
    };
    // Node sends nothing after `end`. A response's own `close` comes turns later, or never if it waits behind another.
    socket.once("end", abandon).once("close", abandon);
    return connection;
  };

  app.addHook("onRequest", ({ api, raw: { socket }, url }, reply, done) => {
    if (isUpgrade(reply)) return done();
    const { admitted, refused, isNew } = connectionOf(socket);
    const count = admitted.size + refused.size;
    const isFull = !capacity.hasRoom("short") && (count > 0 || !ALWAYS_SERVED.test(url));
    const limit = isFull ? "requests" : count >= PER_CONNECTION ? "connection" : undefined;
    const requests = limit === undefined ? admitted : refused;
    requests.add(api);
    api.ticket = capacity.enter("short");
    reply.raw.on("close", () => {
      requests.delete(api);
      api.ticket?.close();
    });
    if (limit === undefined) return isNew ? void setImmediate(done) : done();
    if (isFull && count >= PER_CONNECTION) socket.destroy();
    if (count > 0) for (const request of admitted) request.refuseToBlock(limit);
    done(capacity.refusal(limit));
  });
}
