/**
 * The journal stores the log records since a server's last snapshot on that server's own disk.
 *
 * 1. A record is durable in the journal before its effects become visible. So the journal and the preceding snapshot
 *    hold everything that the server ever acknowledged or served.
 * 2. Indexes are consecutive. Each segment starts with the log's identity, and all segments belong to the same log.
 * 3. One write runs at a time. Records that arrive meanwhile share the next write and its sync.
 * 4. Opening the journal detects a torn tail by its checksum and truncates it. The newest segment is then written
 *    again, because its records will be served, and the last of them may never have been synced.
 * 5. After a failed write, appends are rejected until `repair` has truncated the file to its durable size.
 */
import type { AppendFile, Files, Logger } from "@steppe/model";
import { type LogIdentity, markOf, type RecordMark, sameLog } from "../identity.ts";
import type { LogRecord } from "../log.ts";
import { segmentNames } from "./read-journal.ts";
import { encodeHeader, encodeRecord, readRecords, readSegment, SEGMENT_SUFFIX, sizeOf } from "./segment.ts";

export interface JournalOptions {
  readonly files: Files;
  /** Absolute path; the folder is created if absent. */
  readonly folder: string;
  readonly logger: Logger;
  /** Size at which a new segment is started. Default 16 MiB. */
  readonly segmentBytes?: number;
}

interface Segment {
  readonly path: string;
  readonly first: number;
  /** Index of its last record; `first - 1` when it has none. */
  last: number;
  readonly offsets: SparseIndex;
}

const SEGMENT_BYTES = 16 * 1024 * 1024;
/** Upper bound on the size of a segment's header. A larger file must have contained records. */
const HEADER_MAX_BYTES = 256;
/** Bytes per read. Verifying and decoding more at once would block the event loop. */
const READ_BYTES = 256 * 1024;

export async function openJournal(options: JournalOptions): Promise<Journal> {
  await options.files.makeFolder(options.folder);
  const journal = new Journal(options);
  await journal.load();
  return journal;
}

/** Reads a journal's log identity and index range. Read-only, and safe while a server writes to the journal. */
export async function readJournalFolder(
  files: Files,
  folder: string,
): Promise<{ readonly identity: LogIdentity | undefined; readonly first: number; readonly last: number }> {
  const held = { identity: undefined as LogIdentity | undefined, first: 0, last: 0 };
  for (const name of await segmentNames(files, folder)) {
    const segment = readSegment(await files.read(`${folder}/${name}`));
    if (segment === undefined) break;
    held.first ||= segment.header.first;
    held.identity = segment.header.identity;
    held.last = segment.header.first + segment.records.length - 1;
  }
  return held;
}

export class Journal {
  readonly #options: JournalOptions;
  readonly #segments: Segment[] = [];
  #identity: LogIdentity | undefined;
  #mark: RecordMark | undefined;
  #file: AppendFile | undefined;
  /** Size of the newest segment up to its last durable record. */
  #durable = 0;
  #broken = false;
  #writing: Promise<void> = Promise.resolve();

  constructor(options: JournalOptions) {
    this.#options = options;
  }

  get folder(): string {
    return this.#options.folder;
  }

  /** The log that the records belong to; undefined while the journal has no segment. */
  get identity(): LogIdentity | undefined {
    return this.#identity;
  }

  /** Index of the first record, or of the next append if there are no records; 0 if there is no segment. */
  get first(): number {
    return this.#segments[0]?.first ?? 0;
  }

  /** Index of the last record; one less than `first` when there is none. */
  get last(): number {
    return this.#segments.at(-1)?.last ?? 0;
  }

  get lastMark(): RecordMark | undefined {
    return this.#mark;
  }

  /** Loads the segments and truncates a torn tail. Only `openJournal` calls this. */
  async load(): Promise<void> {
    const { files, folder, logger } = this.#options;
    const names = await segmentNames(files, folder);
    let newest: { readonly path: string; readonly intact: Uint8Array } | undefined;
    for (const [n, name] of names.entries()) {
      const path = `${folder}/${name}`;
      const bytes = await files.read(path);
      const segment = readSegment(bytes);
      const expected = this.#segments.length === 0 ? segment?.header.first : this.last + 1;
      const follows =
        segment !== undefined && segment.header.first === expected && this.#isSameLog(segment.header.identity);
      if (!follows) {
        await this.#setAside(names.slice(n), "does not continue the previous segment");
        break;
      }
      this.#identity = segment.header.identity;
      const lastRecord = segment.records.at(-1);
      if (lastRecord !== undefined) this.#mark = markOf(lastRecord);
      const offsets = new SparseIndex();
      offsets.add(segment.records.map(sized), segment.headerSize);
      const { first } = segment.header;
      this.#segments.push({ path, first, last: first + segment.records.length - 1, offsets });
      this.#durable = segment.size;
      newest = { path, intact: bytes.subarray(0, segment.size) };
      if (segment.size < bytes.length) {
        logger.warn(
          { path, bytes: bytes.length - segment.size, last: this.last },
          "truncated an incomplete write at the end of the journal",
        );
        if (n + 1 < names.length) await this.#setAside(names.slice(n + 1), "follows a damaged segment");
        break;
      }
    }
    if (newest === undefined) return;
    // A sync is not enough: it skips the records of a sync that failed just before the last process ended.
    await files.rewrite(newest.path, newest.intact);
    await files.syncFolder(folder);
  }

  #isSameLog(identity: LogIdentity): boolean {
    return this.#identity === undefined || sameLog(this.#identity, identity);
  }

  async #setAside(names: readonly string[], why: string): Promise<void> {
    const { files, folder, logger } = this.#options;
    for (const name of names) {
      const path = `${folder}/${name}`;
      const bytes = await files.read(path);
      const isDamaged = readSegment(bytes) === undefined;
      // A new segment whose header never became durable has no records to preserve.
      if (isDamaged && bytes.length <= HEADER_MAX_BYTES) await files.remove(path);
      else {
        logger.error({ path }, `a journal segment ${isDamaged ? "has a damaged header" : why}; moving it aside`);
        await files.rename(path, `${path}.unused`);
      }
    }
    await files.syncFolder(folder);
  }

  /** Empties the journal and restarts it after index `base`. `keepOld` renames the old segments to `*.orphaned`. */
  async restart(identity: LogIdentity, base: number, keepOld = false): Promise<void> {
    const { files, folder } = this.#options;
    await this.close();
    // Remove the newest segment first, so that a crash leaves a prefix of the journal, never a gap.
    for (const { path } of this.#segments.splice(0).reverse()) {
      if (keepOld) await files.rename(path, `${path}.${this.#identity?.epoch ?? 0}.orphaned`);
      else await files.remove(path);
      await files.syncFolder(folder);
    }
    this.#identity = identity;
    this.#mark = undefined;
    this.#broken = false;
    await this.#startSegment(base + 1);
  }

  /** Empties the journal, renaming its segments to `*.unused`. */
  async discard(): Promise<void> {
    const { files, folder } = this.#options;
    await this.close();
    for (const { path } of this.#segments.splice(0).reverse()) {
      await files.rename(path, `${path}.unused`);
      await files.syncFolder(folder);
    }
    this.#identity = undefined;
    this.#mark = undefined;
  }

  /** Resolves once the append in progress, if any, is durable or has failed. */
  async idle(): Promise<void> {
    await this.#writing.catch(() => undefined);
  }

  /** Adds records that follow the last one. Resolves when they are durable; rejects with `FileError`. */
  append(records: readonly LogRecord[]): Promise<void> {
    this.#writing = this.#add(records);
    return this.#writing;
  }

  async #add(records: readonly LogRecord[]): Promise<void> {
    const [first] = records;
    const lastRecord = records.at(-1);
    if (first === undefined || lastRecord === undefined) return;
    if (first.index !== this.last + 1) throw new Error(`journal: entry ${first.index} does not follow ${this.last}`);
    if (this.#broken) throw new Error("the journal has to be repaired first");
    try {
      if (this.#durable >= (this.#options.segmentBytes ?? SEGMENT_BYTES)) await this.#startSegment(first.index);
      const segment = this.#segments.at(-1) as Segment;
      this.#file ??= await this.#options.files.open(segment.path);
      await this.#file.append(Buffer.concat(records.map(encodeRecord)));
      await this.#file.sync();
      this.#durable = segment.offsets.add(records.map(sized), this.#durable);
      segment.last = lastRecord.index;
      this.#mark = markOf(lastRecord);
    } catch (error) {
      this.#broken = true;
      throw error;
    }
  }

  /** After a failed `append`, truncates the newest segment to its last durable record. */
  async repair(): Promise<void> {
    if (!this.#broken) return;
    await this.#file?.close().catch(() => undefined);
    this.#file = undefined;
    const segment = this.#segments.at(-1);
    if (segment !== undefined) await this.#options.files.cut(segment.path, this.#durable);
    this.#broken = false;
  }

  /** Reads a batch of records from one segment, starting at index `from`. Empty if the journal lacks that index. */
  async read(from: number): Promise<LogRecord[]> {
    const segment = this.#segments.find(({ first, last }) => first <= from && from <= last);
    const start = segment?.offsets.before(from);
    if (segment === undefined || start === undefined) return [];
    // Read no more than remains: read replicas fetch every few records, and each read allocates its full length.
    const left = segment === this.#segments.at(-1) ? this.#durable - start.offset : READ_BYTES;
    for (let length = Math.min(READ_BYTES, left); ; length *= 4) {
      const bytes = await this.#options.files.read(segment.path, start.offset, length);
      const records = readRecords(bytes, start.index).filter(({ index }) => index >= from && index <= segment.last);
      if (records.length > 0) return records;
      // Unless the file has ended, the record may just be larger than the read, so retry with a larger length.
      if (bytes.length < length) {
        throw new Error(`the journal at ${segment.path} is damaged: entry ${from} is missing`);
      }
    }
  }

  /** The mark of the record at `index`; undefined if the journal has no such record. */
  async markAt(index: number): Promise<RecordMark | undefined> {
    const [record] = await this.read(index);
    return record && markOf(record);
  }

  /** Drops segments whose records are all at or before `index`. A durable snapshot must cover `index`. */
  async dropThrough(index: number): Promise<void> {
    const { files, folder } = this.#options;
    let dropped = false;
    while (this.#segments.length > 1 && (this.#segments[0] as Segment).last <= index) {
      await files.remove((this.#segments.shift() as Segment).path);
      dropped = true;
    }
    if (dropped) await files.syncFolder(folder);
  }

  async close(): Promise<void> {
    await this.#file?.close();
    this.#file = undefined;
  }

  async #startSegment(first: number): Promise<void> {
    const { files, folder } = this.#options;
    await this.#file?.close();
    this.#file = undefined;
    const path = `${folder}/${String(first).padStart(16, "0")}${SEGMENT_SUFFIX}`;
    const file = await files.create(path);
    try {
      await file.append(encodeHeader({ identity: this.#identity as LogIdentity, first }));
      await file.sync();
      await files.syncFolder(folder);
    } finally {
      // Appends reopen the file with `files.open`, which writes and syncs in a single call.
      await file.close().catch(() => undefined);
    }
    this.#durable = file.size;
    this.#segments.push({ path, first, last: first - 1, offsets: new SparseIndex() });
  }
}

function sized(record: LogRecord): { readonly index: number; readonly bytes: number } {
  return { index: record.index, bytes: sizeOf(record) };
}

/** Where in a segment a record begins. */
interface RecordOffset {
  readonly index: number;
  /** Bytes from the segment's start. */
  readonly offset: number;
}

/** Spacing of the sparse index, and so the most bytes that a read scans before the requested record. */
const INDEX_INTERVAL_BYTES = 128 * 1024;

/** A sparse index of record offsets in a segment, so that a read need not scan from the segment's start. */
class SparseIndex {
  readonly #entries: RecordOffset[] = [];

  /** Indexes consecutive records that start at byte offset `from`. Returns the offset after the last record. */
  add(records: readonly { readonly index: number; readonly bytes: number }[], from: number): number {
    let offset = from;
    for (const { index, bytes } of records) {
      const last = this.#entries.at(-1);
      if (last === undefined || offset - last.offset >= INDEX_INTERVAL_BYTES) this.#entries.push({ index, offset });
      offset += bytes;
    }
    return offset;
  }

  /** The nearest indexed record at or before `index`, which must be in this segment. */
  before(index: number): RecordOffset | undefined {
    return this.#entries.findLast((start) => start.index <= index);
  }
}
