// Receives HTTP replies from services that Steppe does not control: every wait ends, and every buffer has a limit.
import type { ClientRequest, IncomingMessage } from "node:http";

/** Error messages end up in task events, which the whole region stores. */
const EXCERPT_CHARS_MAX = 1000;
/** Limits the objects and arrays in a reply. `{}` takes about 64 bytes once parsed, so a byte limit is not enough. */
const JSON_CONTAINERS_MAX = 1_000_000;

/** Resolves with the reply once its headers have arrived. The caller ends the request and gives it a deadline. */
export function replyTo(request: ClientRequest): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    request.once("response", resolve).on("error", reject);
    // On an unexpected status 101, Node closes the request without an error and ignores its abort signal from then on.
    request.once("close", () => reject(new Error("the connection closed without a reply")));
  });
}

/** The whole body. Rejects, and closes the stream, when the body is cut off or exceeds `bytesMax`. */
export async function readBody(reply: AsyncIterable<Buffer>, bytesMax: number): Promise<Buffer<ArrayBuffer>> {
  // One growing buffer: a list of one-byte chunks would take a hundred times the body's size.
  let body = Buffer.alloc(0);
  let length = 0;
  for await (const chunk of reply) {
    const needed = length + chunk.length;
    if (needed > bytesMax) throw new Error(`the reply is larger than ${bytesMax} bytes`);
    if (needed > body.length) body = Buffer.concat([body], Math.min(needed * 2, bytesMax));
    length += chunk.copy(body, length);
  }
  return body.subarray(0, length);
}

/** Returns undefined for an empty body. Errors never quote the body, which may hold a secret. */
export function parseJson(text: string): unknown {
  let containers = 0;
  for (const opening = /[[{]/g; opening.test(text); ) {
    if (++containers > JSON_CONTAINERS_MAX) throw new Error(`the reply has more than ${JSON_CONTAINERS_MAX} objects`);
  }
  try {
    return text === "" ? undefined : JSON.parse(text);
  } catch {
    throw new Error("the reply is not valid JSON");
  }
}

/** Truncates a service's response for use in an error message. */
export function excerpt(text: string): string {
  return text.trim().slice(0, EXCERPT_CHARS_MAX).toWellFormed();
}
