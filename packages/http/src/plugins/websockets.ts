import type { Socket } from "node:net";
import type { FastifyInstance, FastifyReply } from "fastify";
import { WebSocketServer } from "ws";
import { RawResponse } from "../reply/raw-response.ts";

declare module "fastify" {
  interface FastifyReply {
    /** Completes the handshake and hands the websocket to the route. */
    upgrade(): void;
  }
}

/** The largest incoming message, in bytes. Clients normally send a few kilobytes. */
const MESSAGE_MAX = 1024 * 1024;

/** Node creates no response object for an upgrade request. This substitute is sent only if the upgrade is refused. */
class UpgradeResponse extends RawResponse {}

export function isUpgrade(reply: FastifyReply): boolean {
  return reply.raw instanceof UpgradeResponse;
}

/** Sends upgrade requests through the same routes and hooks as all other requests. */
export function websockets(app: FastifyInstance): void {
  const server = new WebSocketServer({ noServer: true, maxPayload: MESSAGE_MAX });
  app.server.on("upgrade", (request, socket: Socket, head) => {
    // Node removes its own error listener from an upgraded socket.
    socket.on("error", () => socket.destroy());
    socket.unshift(head);
    const response = new UpgradeResponse(request);
    response.shouldKeepAlive = false;
    response.once("finish", () => socket.end(() => socket.destroy()));
    try {
      response.assignSocket(socket);
    } catch {
      // The upgrade was pipelined behind a request that is not answered yet.
      socket.destroy();
      return;
    }
    app.routing(request, response);
  });
  app.decorateReply("upgrade", function () {
    const { raw, api } = this.hijack().request;
    this.raw.detachSocket(raw.socket);
    const route = api.match?.routes.get("GET");
    server.handleUpgrade(raw, raw.socket, Buffer.alloc(0), (socket) => route?.websocket?.(socket, api));
  });
  app.addHook("preClose", async () => {
    server.close();
    for (const socket of server.clients) socket.terminate();
  });
}
