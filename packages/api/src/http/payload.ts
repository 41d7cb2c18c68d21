import { promisify } from "node:util";
import { deflate, gzip } from "node:zlib";

export type Encoding = "gzip" | "deflate";

// Measured on lists of 1,000 jobs and allocations: level 3 takes half the time of level 6 for 5 to 8 per cent more
// bytes, and is no slower than level 1.
const LEVEL = { level: 3 };

const PACK: Readonly<Record<Encoding, (text: string) => Promise<Buffer>>> = {
  gzip: (text) => promisify(gzip)(text, LEVEL),
  deflate: (text) => promisify(deflate)(text, LEVEL),
};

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
      packed = PACK[encoding](this.text);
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
