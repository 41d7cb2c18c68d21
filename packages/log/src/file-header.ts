// The header of snapshot files and journal segments, in every format version: a magic number, the format number, and
// the length and checksum of the JSON text that follows.
import { crc32 } from "node:zlib";

/** Size of the fixed fields that precede the JSON text. */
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

/** Size of the whole header, read from its prefix. Undefined if the prefix is too short or lacks `magic`. */
export function fileHeaderSize(magic: number, bytes: Buffer): number | undefined {
  if (bytes.length < HEADER_PREFIX_BYTES || bytes.readUInt32BE(0) !== magic) return undefined;
  return HEADER_PREFIX_BYTES + bytes.readUInt32BE(6);
}

/** Returns undefined if the header is damaged. */
export function decodeFileHeader(header: Buffer): { readonly format: number; readonly content: unknown } | undefined {
  const format = header.readUInt16BE(4);
  const json = header.subarray(HEADER_PREFIX_BYTES);
  // Reject empty JSON: its checksum can be 0, so a header zeroed after the format number would otherwise pass.
  if (json.length === 0 || checksum(format, json) !== header.readUInt32BE(10)) return undefined;
  return { format, content: JSON.parse(json.toString()) };
}

/**
 * The checksum covers the format number, so that damage is not mistaken for a newer format: a server repairs a damaged
 * file, but refuses to start on a newer format. For format 1, this is the plain CRC-32.
 */
function checksum(format: number, json: Buffer): number {
  return crc32(json, (format - 1) >>> 0);
}
