import { promisify } from "node:util";
import { deflateRaw, deflateRawSync, inflateRaw, inflateRawSync } from "node:zlib";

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

/** Up to this size, the way to a thread costs more than the work. Such an input inflates to 1 MB at most. */
const SMALL_BYTES = 1024;

/** Large inputs go to Node's thread pool, so that they do not block requests. */
export const DEFLATE: Compression = {
  compress: async (bytes) => (bytes.length > SMALL_BYTES ? promisify(deflateRaw) : deflateRawSync)(bytes, LEVEL),
  decompress: async (bytes) => (bytes.length > SMALL_BYTES ? promisify(inflateRaw) : inflateRawSync)(bytes),
};
