// The journal's file format. A segment is a header followed by records, each with its length and checksum.
import { crc32 } from "node:zlib";
import { decodeFileHeader, encodeFileHeader, fileHeaderSize } from "../file-header.ts";
import type { LogIdentity } from "../identity.ts";
import type { LogRecord } from "../log.ts";

/** "STPJ" */
const MAGIC = 0x5354504a;
const FORMAT = 1;
/** A record's header precedes its payload: length (4 bytes), checksum (4) and index (8). */
export const RECORD_HEAD_BYTES = 16;
export const SEGMENT_SUFFIX = ".journal";
/** Larger than any real payload, so a greater length field indicates corruption. */
const PAYLOAD_MAX = 64 * 1024 * 1024;

export interface SegmentHeader {
  readonly identity: LogIdentity;
  /** Index of the first record. */
  readonly first: number;
}

export function encodeHeader({ identity, first }: SegmentHeader): Uint8Array {
  return encodeFileHeader(MAGIC, FORMAT, { ...identity, first });
}

export function encodeRecord(record: LogRecord): Uint8Array {
  const bytes = Buffer.allocUnsafe(sizeOf(record));
  writeRecord(record, bytes);
  return bytes;
}

/** Encodes the record at the start of `bytes`, which must have room for `sizeOf(record)` bytes. */
export function writeRecord({ index, payload }: LogRecord, bytes: Buffer): void {
  bytes.writeUInt32BE(payload.length, 0);
  bytes.writeBigUInt64BE(BigInt(index), 8);
  bytes.set(payload, RECORD_HEAD_BYTES);
  bytes.writeUInt32BE(crc32(bytes.subarray(8, RECORD_HEAD_BYTES + payload.length)), 4);
}

export interface ReadSegment {
  readonly header: SegmentHeader;
  readonly records: LogRecord[];
  /** Offset of the end of the last intact record. Any later bytes are a torn write. */
  readonly size: number;
  readonly headerSize: number;
}

/** Decodes a segment's intact prefix. Undefined if the header is damaged. Throws on an unsupported format. */
export function readSegment(given: Uint8Array): ReadSegment | undefined {
  const header = readHeader(given);
  if (header === undefined) return undefined;
  const records = readRecords(given.subarray(header.size), header.first);
  const size = records.reduce((sum, record) => sum + sizeOf(record), header.size);
  return { header, records, size, headerSize: header.size };
}

/** Decodes consecutive records, starting at index `next`, up to the first incomplete or damaged record. */
export function readRecords(given: Uint8Array, next: number): LogRecord[] {
  const bytes = Buffer.from(given.buffer, given.byteOffset, given.byteLength);
  const records: LogRecord[] = [];
  for (let at = 0; ; ) {
    const record = readRecord(bytes, at);
    if (record === undefined || record.index !== next + records.length) return records;
    records.push(record);
    at += sizeOf(record);
  }
}

/** Bytes that a record takes in a segment. */
export function sizeOf({ payload }: LogRecord): number {
  return RECORD_HEAD_BYTES + payload.length;
}

/** Size of the record at the start of `bytes`, from its length field. Infinite if that field is incomplete. */
export function sizeAt(bytes: Uint8Array): number {
  if (bytes.length < 4) return Number.POSITIVE_INFINITY;
  return RECORD_HEAD_BYTES + Buffer.from(bytes.buffer, bytes.byteOffset, 4).readUInt32BE(0);
}

/** Returns undefined if the header is incomplete or damaged. Throws on an unsupported format. */
export function readHeader(given: Uint8Array): (SegmentHeader & { readonly size: number }) | undefined {
  const bytes = Buffer.from(given.buffer, given.byteOffset, given.byteLength);
  const size = fileHeaderSize(MAGIC, bytes);
  if (size === undefined || size > bytes.length) return undefined;
  const header = decodeFileHeader(bytes.subarray(0, size));
  if (header === undefined) return undefined;
  const { format, content } = header;
  if (format !== FORMAT) throw new Error(`journal has format ${format}; this version reads format ${FORMAT}`);
  const { epoch, id, base, first } = content as LogIdentity & { first: number };
  return { identity: { epoch, id, base }, first, size };
}

function readRecord(bytes: Buffer, at: number): LogRecord | undefined {
  if (at + RECORD_HEAD_BYTES > bytes.length) return undefined;
  const length = bytes.readUInt32BE(at);
  const end = at + RECORD_HEAD_BYTES + length;
  if (length > PAYLOAD_MAX || end > bytes.length) return undefined;
  if (crc32(bytes.subarray(at + 8, end)) !== bytes.readUInt32BE(at + 4)) return undefined;
  return { index: Number(bytes.readBigUInt64BE(at + 8)), payload: bytes.subarray(at + RECORD_HEAD_BYTES, end) };
}
