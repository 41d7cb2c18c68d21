import { closeSync, openSync, readSync } from "node:fs";
import type { Transport } from "@steppe/api-client";

const KEY_BYTES = 16;

/** Gives writes the key that the client would take from Web Crypto, whose start adds a tenth to a command's time. */
export function withIdempotencyKeys(send: Transport): Transport {
  return (request) => {
    const key = request.effect === "deduplicated" ? randomKey() : undefined;
    // The caller's own header comes later, and so wins.
    return send(key === undefined ? request : { ...request, headers: { "idempotency-key": key, ...request.headers } });
  };
}

/** Undefined if there is no such device, as in a bare chroot. */
function randomKey(): string | undefined {
  try {
    const [bytes, file] = [Buffer.alloc(KEY_BYTES), openSync("/dev/urandom", "r")];
    const length = readSync(file, bytes);
    closeSync(file);
    return length === KEY_BYTES ? bytes.toString("hex") : undefined;
  } catch {
    return undefined;
  }
}
