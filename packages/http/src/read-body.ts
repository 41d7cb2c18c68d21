import type { IncomingMessage } from "node:http";
import { SteppeError } from "@steppe/model";

const EMPTY = Buffer.alloc(0);

/**
 * The whole body, whatever its Content-Type says: curl -d calls JSON a form. Empty when there is none.
 * Rejects with `too-large`, or with an error when the client goes away in the middle.
 */
export function readBody(request: IncomingMessage, limit: number): Promise<Buffer> {
  const tooLarge = () => new SteppeError("too-large", `request body is larger than ${limit} bytes`);
  // So it is from the start where no body is announced, and then no event follows.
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
    // It closes after its end as well, and after an error.
    const closed = () => request.readableEnded || reject(new Error("connection closed before the body was read"));
    if (request.destroyed) return closed();
    request.on("data", take).on("end", whole).on("close", closed);
  });
}
