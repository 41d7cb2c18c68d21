// How snapshot files and journal segments of every format begin: a magic number, the format number, and the length and
// checksum of the JSON text that follows.
import { crc32 } from "node:zlib";

/** Before the JSON text. */
export const HEADER_PREFIX_BYTES = 14;

export function encodeFileHeader(magic: number, format: number, content: object): Buffer {
  const json = Buffer.from(JSON.stringify(content));
  const prefix = Buffer.alloc(HEADER_PREFIX_BYTES);
  prefix.writeUInt32BE(magic, 0);
  prefix.writeUInt16BE(format, 4);
  prefix.writeUInt32BE(json.length, 6);
  prefix.writeUInt32BE(checksum(format, json), 10);
  return Buffer.concat([prefix, json]);
}

/** Of the whole header, according to its prefix. Undefined for another kind of file. */
export function fileHeaderSize(magic: number, bytes: Buffer): number | undefined {
  if (bytes.length < HEADER_PREFIX_BYTES || bytes.readUInt32BE(0) !== magic) return undefined;
  return HEADER_PREFIX_BYTES + bytes.readUInt32BE(6);
}

/** Undefined when it is damaged. */
export function decodeFileHeader(header: Buffer): { readonly format: number; readonly content: unknown } | undefined {
  const format = header.readUInt16BE(4);
  const json = header.subarray(HEADER_PREFIX_BYTES);
  // A header that was zeroed behind its format number would pass, because the checksum of nothing is 0.
  if (json.length === 0 || checksum(format, json) !== header.readUInt32BE(10)) return undefined;
  return { format, content: JSON.parse(json.toString()) };
}

/**
 * Depends on the format number, because a server repairs a damaged file but refuses to start on one of a later format.
 * For format 1, it is the plain CRC-32.
 */
function checksum(format: number, json: Buffer): number {
  return crc32(json, (format - 1) >>> 0);
}
