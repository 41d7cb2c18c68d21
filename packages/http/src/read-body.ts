import type { IncomingMessage } from "node:http";
import { SteppeError } from "@steppe/model";

const EMPTY = Buffer.alloc(0);

/**
 * Reads the whole body, which may be empty. Ignores Content-Type, because `curl -d` labels JSON as form data.
 * Rejects with `too-large`, or with a plain error if the client disconnects midway.
 */
export function readBody(request: IncomingMessage, limit: number): Promise<Buffer> {
  const tooLarge = () => new SteppeError("too-large", `request body is larger than ${limit} bytes`);
  // A request without a body has already ended, and will emit no `end` event.
  if (request.readableEnded) return Promise.resolve(EMPTY);
  return new Promise((resolve, reject) => {
    if (Number(request.headers["content-length"] ?? 0) > limit) return reject(tooLarge());
    const chunks: Buffer[] = [];
    let size = 0;
    const take = (chunk: Buffer) => {
      size += chunk.length;
      chunks.push(chunk);
      if (size <= limit) return;
      request.off("data", take);
      reject(tooLarge());
    };
    const whole = () => resolve(chunks.length === 1 ? (chunks[0] as Buffer) : Buffer.concat(chunks));
    // `close` fires after errors, but also after a normal end, which must not reject.
    const closed = () => request.readableEnded || reject(new Error("connection closed before the body was read"));
    if (request.destroyed) return closed();
    request.on("data", take).on("end", whole).on("close", closed);
  });
}
