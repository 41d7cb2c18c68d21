import { promisify } from "node:util";
import { deflateRaw, inflateRaw } from "node:zlib";

/** How copies are compressed on the line. The simulator, which cannot wait for threads, has its own. */
export interface Compression {
  compress(bytes: Uint8Array): Promise<Uint8Array>;
  decompress(bytes: Uint8Array): Promise<Uint8Array>;
}

/** Beyond this level it takes twice the time for 3 per cent. */
const LEVEL = { level: 3 };

/** In Node's pool of threads, so that serving does not wait for it. */
export const DEFLATE: Compression = {
  compress: (bytes) => promisify(deflateRaw)(bytes, LEVEL),
  decompress: promisify(inflateRaw),
};
