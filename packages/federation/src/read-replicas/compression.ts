import { promisify } from "node:util";
import { deflateRaw, inflateRaw } from "node:zlib";

/**
 * Compresses the snapshots and log entries that are sent to read replicas in other regions. The simulator substitutes
 * its own implementation, because it cannot wait for threads.
 */
export interface Compression {
  compress(bytes: Uint8Array): Promise<Uint8Array>;
  decompress(bytes: Uint8Array): Promise<Uint8Array>;
}

/** Higher levels take twice the time to save 3 per cent. */
const LEVEL = { level: 3 };

/** Runs in Node's thread pool, so that it does not block requests. */
export const DEFLATE: Compression = {
  compress: (bytes) => promisify(deflateRaw)(bytes, LEVEL),
  decompress: promisify(inflateRaw),
};
