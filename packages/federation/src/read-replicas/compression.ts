import { promisify } from "node:util";
import { deflateRaw, inflateRaw } from "node:zlib";

/** How the feed is compressed. The simulator, which cannot wait for threads, has its own. */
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
