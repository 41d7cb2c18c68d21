import { promisify } from "node:util";
import { deflate, deflateSync, gzip, gzipSync } from "node:zlib";

export type Encoding = "gzip" | "deflate";

// Measured on lists of 1,000 jobs and allocations: level 3 takes half the time of level 6 for 5 to 8 per cent more
// bytes, and is no slower than level 1.
const LEVEL = { level: 3 };

/** Up to this size, the way to a thread and back costs more than the work. */
const SMALL_BYTES = 16 * 1024;

const PACK_HERE = { gzip: gzipSync, deflate: deflateSync };
const PACK_IN_THREAD = { gzip: promisify(gzip), deflate: promisify(deflate) };

/** A reply body that caches its size and compressed forms, so that it is cheap to send again. */
export class Payload {
  readonly text: string;
  readonly bytes: number;
  readonly #packed = new Map<Encoding, Promise<Buffer>>();

  constructor(text: string) {
    this.text = text;
    this.bytes = Buffer.byteLength(text);
  }

  packed(encoding: Encoding): Promise<Buffer> {
    let packed = this.#packed.get(encoding);
    if (packed === undefined) {
      const pack = this.bytes > SMALL_BYTES ? PACK_IN_THREAD : PACK_HERE;
      packed = Promise.resolve(pack[encoding](this.text, LEVEL));
      this.#packed.set(encoding, packed);
    }
    return packed;
  }
}

/** The first of gzip and deflate that an Accept-Encoding header allows. */
export function chooseEncoding(header: string | undefined): Encoding | undefined {
  if (header === undefined) return undefined;
  if (header === "gzip") return "gzip";
  for (const part of header.split(",")) {
    const [name, ...parameters] = part.split(";").map((it) => it.trim().toLowerCase());
    if (name !== "gzip" && name !== "deflate") continue;
    const quality = parameters.find((it) => it.startsWith("q="))?.slice(2);
    if (quality === undefined || Number(quality) > 0) return name;
  }
  return undefined;
}
