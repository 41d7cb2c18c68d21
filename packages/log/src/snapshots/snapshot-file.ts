// The snapshot file format, for servers' disks and operators' backups: a header with metadata, the state's records in
// checksummed chunks, and a SHA-256 digest of all preceding bytes.
import { createHash } from "node:crypto";
import { crc32 } from "node:zlib";
import type { Files } from "@steppe/model";
import { decodeFileHeader, encodeFileHeader, fileHeaderSize, HEADER_PREFIX_BYTES } from "../file-header.ts";
import type { LogIdentity } from "../identity.ts";

export const SNAPSHOT_FILE_FORMAT = 1;

export interface SnapshotMeta {
  /** Index of the last entry that the snapshot covers. */
  readonly index: number;
  readonly region: string;
  /** Digest of the state. */
  readonly digest: number;
  /** Time of the last entry that the snapshot covers, in Unix nanoseconds. */
  readonly time: number;
  /** The log that the snapshot belongs to. */
  readonly log: LogIdentity;
  /** The Steppe version that wrote the snapshot. */
  readonly version: string;
}

/** "STPS" */
const MAGIC = 0x53545053;
const CHUNK_HEAD_BYTES = 8;
const DIGEST_BYTES = 32;
/** Larger than any real chunk, so a greater length field indicates corruption. */
const CHUNK_MAX = 256 * 1024 * 1024;

/** Maximum size of a written chunk. Larger input buffers are split. */
const CHUNK_WRITTEN = 1024 * 1024;

export async function* encodeSnapshotFile(
  about: SnapshotMeta,
  records: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  const hash = createHash("sha256");
  for await (const part of parts(about, records)) {
    hash.update(part);
    yield part;
  }
  yield hash.digest();
}

async function* parts(
  about: SnapshotMeta,
  records: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  yield encodeFileHeader(MAGIC, SNAPSHOT_FILE_FORMAT, about);
  for await (const buffer of records) {
    for (let at = 0; at < buffer.length; at += CHUNK_WRITTEN) {
      const body = buffer.subarray(at, at + CHUNK_WRITTEN);
      yield encodeChunkHead(body);
      yield body;
    }
  }
  yield encodeChunkHead(new Uint8Array());
}

export class SnapshotFileError extends Error {
  constructor(what: string) {
    super(`the snapshot ${what}`);
    this.name = "SnapshotFileError";
  }
}

/** Parses a snapshot file from a byte stream. Fails with `SnapshotFileError` if the file is damaged or truncated. */
export async function readSnapshotFile(
  source: AsyncIterable<Uint8Array>,
): Promise<{ readonly about: SnapshotMeta; readonly records: AsyncGenerator<Uint8Array> }> {
  const reader = new ByteReader(source);
  const prefix = await reader.take(HEADER_PREFIX_BYTES);
  const size = fileHeaderSize(MAGIC, prefix);
  if (size === undefined) throw new SnapshotFileError("is not a Steppe snapshot");
  const bytes = Buffer.concat([prefix, await reader.take(size - prefix.length)]);
  const header = decodeFileHeader(bytes);
  if (header === undefined) throw new SnapshotFileError("is damaged: its header fails its checksum");
  if (header.format !== SNAPSHOT_FILE_FORMAT) {
    throw new SnapshotFormatError(`has format ${header.format}; this version reads format ${SNAPSHOT_FILE_FORMAT}`);
  }
  return { about: header.content as SnapshotMeta, records: chunks(reader, createHash("sha256").update(bytes)) };
}

async function* chunks(reader: ByteReader, hash: ReturnType<typeof createHash>): AsyncGenerator<Uint8Array> {
  for (;;) {
    const head = await reader.take(CHUNK_HEAD_BYTES);
    const length = head.readUInt32BE(0);
    if (length > CHUNK_MAX) throw new SnapshotFileError("is damaged");
    const chunk = await reader.take(length);
    if (crc32(chunk) !== head.readUInt32BE(4)) throw new SnapshotFileError("is damaged: a chunk fails its checksum");
    hash.update(head).update(chunk);
    if (length === 0) break;
    yield chunk;
  }
  const digest = await reader.take(DIGEST_BYTES);
  if (!digest.equals(hash.digest())) throw new SnapshotFileError("is damaged: its SHA-256 digest does not match");
  await reader.end();
}

function encodeChunkHead(body: Uint8Array): Uint8Array {
  const head = Buffer.alloc(CHUNK_HEAD_BYTES);
  head.writeUInt32BE(body.length, 0);
  head.writeUInt32BE(crc32(body), 4);
  return head;
}

/** Reads exact byte counts from a stream of arbitrarily sized buffers. */
class ByteReader {
  readonly #source: AsyncIterator<Uint8Array>;
  #buffered: Buffer = Buffer.alloc(0);

  constructor(source: AsyncIterable<Uint8Array>) {
    this.#source = source[Symbol.asyncIterator]();
  }

  async take(length: number): Promise<Buffer> {
    const buffers = [this.#buffered];
    let size = this.#buffered.length;
    while (size < length) {
      const { value, done } = await this.#source.next();
      if (done === true) throw new SnapshotFileError("is truncated");
      buffers.push(Buffer.from(value.buffer, value.byteOffset, value.byteLength));
      size += value.length;
    }
    const all = buffers.length === 1 ? this.#buffered : Buffer.concat(buffers);
    this.#buffered = all.subarray(length);
    return all.subarray(0, length);
  }

  async end(): Promise<void> {
    const { done } = this.#buffered.length > 0 ? { done: false } : await this.#source.next();
    if (done !== true) throw new SnapshotFileError("has unexpected data after its end");
  }
}

const READ_BYTES = 1024 * 1024;

export async function* readInChunks(files: Files, path: string): AsyncGenerator<Uint8Array> {
  for (let offset = 0; ; ) {
    const buffer = await files.read(path, offset, READ_BYTES);
    if (buffer.length === 0) return;
    yield buffer;
    offset += buffer.length;
  }
}

/** The file is not damaged: a later version wrote it. */
export class SnapshotFormatError extends SnapshotFileError {}
