import type { Files } from "@steppe/model";
import { type LogIdentity, sameLog } from "../identity.ts";
import type { LogRecord } from "../log.ts";
import { readInChunks } from "../snapshots/snapshot-file.ts";
import { readHeader, readRecords, SEGMENT_SUFFIX, sizeAt, sizeOf } from "./segment.ts";

export interface JournalPart {
  /** The log that the journal must belong to. */
  readonly log: LogIdentity;
  readonly from: number;
  /** Index of the last record to read. The journal must contain this record. */
  readonly to: number;
}

/**
 * Yields a range of a journal's records in batches. Read-only, and safe while a server appends to the journal. Throws
 * if a record is missing or damaged, or if the journal belongs to another log.
 */
export async function* readJournal(
  files: Files,
  folder: string,
  { log, from, to }: JournalPart,
): AsyncGenerator<readonly LogRecord[]> {
  const names = await segmentNames(files, folder);
  let next = from;
  for (const [n, name] of names.entries()) {
    if (next > to) return;
    // Segments are named after their first index, so the next segment's name shows whether to skip this segment.
    const following = names[n + 1];
    if (following !== undefined && Number.parseInt(following, 10) <= next) continue;
    for await (const records of readSegmentFile(files, `${folder}/${name}`, log)) {
      const wanted = records.filter(({ index }) => index >= next && index <= to);
      if (wanted.length === 0) continue;
      if (wanted[0]?.index !== next) break;
      yield wanted;
      next += wanted.length;
      if (next > to) return;
    }
  }
  if (next <= to) throw new Error(`the journal in ${folder} is damaged: entry ${next} is missing`);
}

/** Names of a journal's segments, the oldest first. */
export async function segmentNames(files: Files, folder: string): Promise<string[]> {
  return (await files.list(folder)).filter((name) => name.endsWith(SEGMENT_SUFFIX));
}

async function* readSegmentFile(files: Files, path: string, log: LogIdentity): AsyncGenerator<readonly LogRecord[]> {
  const chunks = readInChunks(files, path);
  const { value: begin } = await chunks.next();
  const header = begin && readHeader(begin);
  // A segment that is still being created has no complete header, and no records.
  if (begin === undefined || header === undefined) return;
  if (!sameLog(header.identity, log)) throw new Error(`the journal at ${path} belongs to a different log`);
  yield* recordsIn(after(begin.subarray(header.size), chunks), header.first);
}

async function* after(begin: Uint8Array, rest: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  yield begin;
  yield* rest;
}

/**
 * Decodes consecutive records, starting at index `next`, from a byte stream with arbitrary chunk boundaries. Stops at
 * the first incomplete or damaged record.
 */
export async function* recordsIn(
  chunks: AsyncIterable<Uint8Array>,
  next: number,
): AsyncGenerator<readonly LogRecord[]> {
  let rest: Uint8Array = new Uint8Array();
  let following = next;
  for await (const chunk of chunks) {
    const bytes = rest.length === 0 ? chunk : Buffer.concat([rest, chunk]);
    const records = readRecords(bytes, following);
    following += records.length;
    rest = bytes.subarray(records.reduce((sum, record) => sum + sizeOf(record), 0));
    if (records.length > 0) yield records;
    // All bytes of the next record have arrived but did not decode, so the record is damaged.
    if (sizeAt(rest) <= rest.length) return;
  }
}
