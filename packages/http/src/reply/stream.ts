import { finished, PassThrough, Readable, type Transform } from "node:stream";
import { constants, createDeflate, createGzip } from "node:zlib";
import type { Encoding } from "@steppe/api";
import type { FastifyReply } from "fastify";

/** Streams the body that `fill` writes, except for HEAD. A failure drops the connection: the status is already sent. */
export async function sendStream(reply: FastifyReply, fill: (body: PassThrough) => Promise<void>): Promise<void> {
  const { api, method, url } = reply.request;
  const body = new PassThrough();
  finished(reply.raw, () => body.destroy());
  // Send the headers at once, because the first chunk may take a long time.
  reply.raw.once("pipe", () => reply.raw.flushHeaders());
  reply.send(body);
  try {
    if (method !== "HEAD") await fill(body);
    body.end();
  } catch (error) {
    if (!api.isClientGone) api.deps.logger.error({ err: error, method, url }, "failed to write the response");
    reply.raw.destroy();
  }
}

/** Under backpressure, returns a promise that resolves when the client accepts more data or disconnects. */
export function write(body: PassThrough, chunk: string | Uint8Array): void | Promise<void> {
  if (body.destroyed || chunk.length === 0) return;
  const hasRoom = body.write(chunk);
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

/** The compressor flushes after each chunk, so that data reaches the client without waiting for a full buffer. */
export function createCompressor(encoding: Encoding): Transform {
  return (encoding === "gzip" ? createGzip : createDeflate)({ flush: constants.Z_SYNC_FLUSH, level: 3 });
}
