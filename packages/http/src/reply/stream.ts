import { finished, PassThrough, Readable, type Transform } from "node:stream";
import { constants, createDeflate, createGzip } from "node:zlib";
import type { Encoding } from "@steppe/api";
import type { FastifyReply } from "fastify";

/** Sends a body that `fill` writes, unless the method is HEAD. A failure cuts the connection: the status is out. */
export async function sendStream(reply: FastifyReply, fill: (body: PassThrough) => Promise<void>): Promise<void> {
  const { api, method, url } = reply.request;
  const body = new PassThrough();
  finished(reply.raw, () => body.destroy());
  // The first piece may be long in coming.
  reply.raw.once("pipe", () => reply.raw.flushHeaders());
  reply.send(body);
  try {
    if (method !== "HEAD") await fill(body);
    body.end();
  } catch (error) {
    if (!reply.raw.destroyed) api.deps.logger.error({ err: error, method, url }, "failed to write the response");
    reply.raw.destroy();
  }
}

/** Returns a promise if the client is behind. It resolves when the client takes more, or has gone. */
export function write(body: PassThrough, piece: string | Uint8Array): void | Promise<void> {
  if (body.destroyed || piece.length === 0) return;
  const hasRoom = body.write(piece);
  // The pipe pauses the body while the socket is full.
  if (hasRoom && !body.isPaused()) return;
  const event = hasRoom ? "resume" : "drain";
  return new Promise((resolve) => {
    const proceed = () => {
      body.off(event, proceed).off("close", proceed);
      resolve();
    };
    body.on(event, proceed).on("close", proceed);
  });
}

/** For `onSend` hooks: runs `action` when the body is complete, which is now unless it is a stream. */
export function afterBody(body: unknown, action: () => void): void {
  if (body instanceof Readable) finished(body, action);
  else action();
}

/** Flushes each piece: it is to reach the client now, not when the window is full. */
export function createCompressor(encoding: Encoding): Transform {
  return (encoding === "gzip" ? createGzip : createDeflate)({ flush: constants.Z_SYNC_FLUSH, level: 3 });
}
