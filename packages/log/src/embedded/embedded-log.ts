import { createReadStream } from "node:fs";
import { readdir, rm, stat } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { Worker } from "node:worker_threads";
import { createMutex, orAborted } from "@steppe/concurrency";
import { type Clock, type Logger, messageOf } from "@steppe/model";
import { linkOrCopy } from "../durable-files.ts";
import { RECORD_HEAD_BYTES } from "../journal/segment.ts";
import {
  AppendError,
  LogGapError,
  type LogRecord,
  PayloadTooLargeError,
  type ReplicatedLog,
  type SnapshotData,
} from "../log.ts";
import { readSnapshotFile } from "../snapshots/snapshot-file.ts";
import { SyncTimer } from "../sync-timer.ts";
import { createSignalGate } from "../waiting.ts";
import type {
  FromThread,
  LogBounds,
  SnapshotHead,
  ThreadAnswer,
  ThreadCall,
  ThreadOptions,
  ToThread,
} from "./embedded-protocol.ts";
import { RecentRecords } from "./recent-records.ts";
import { expectWal, forgetMergedWal, refuseLostWal, releaseWal } from "./wal-guard.ts";

export interface EmbeddedLogOptions {
  /** The database file, created if absent; its folder must exist. Only one process can have the file open. */
  readonly path: string;
  readonly logger: Logger;
  /** Defaults to NATS's limit of 1 MiB, so that a payload that works embedded also works on a cluster. */
  readonly payloadMax?: number;
  /** Index before the first record of a new log. Default 0; ignored when the log exists. */
  readonly base?: number;
  /** Treat a missing or empty database as damaged instead of creating a new log. Default false. */
  readonly mustExist?: boolean;
}

const PAYLOAD_MAX = 1024 * 1024;
const SNAPSHOT_CHUNK = 1024 * 1024;
/** Bytes per read of a snapshot file. */
const FILE_READ = 1024 * 1024;
/** Approximate limit, in bytes, of one database read for a tail that is catching up. */
const READ_MAX = 1024 * 1024;
/** Size, in bytes, of the cache of recent records that tails read from. */
const RECENT_MAX = 8 * 1024 * 1024;

export interface EmbeddedLog extends ReplicatedLog {
  lastIndex(): Promise<number>;
  /**
   * Drops all records and continues the log after a snapshot at `index`, which must exceed the last index. Tails fail.
   * Appends are rejected until the log is reopened, because their commands were validated against the old state.
   */
  restart(index: number, data: SnapshotData): Promise<void>;
  /**
   * Like `saveSnapshot`, but takes an already durable file of a `SnapshotFolder`. The log hard-links the file if the
   * file system allows, and copies it otherwise. If the signal aborts, the previous snapshot stays in place.
   */
  saveSnapshotFile(index: number, path: string, signal: AbortSignal): Promise<void>;
  /** Sets `syncs`, which times the appends from now on. */
  timeSyncs(clock: Clock): void;
  /**
   * Yields records `from` to `to` in the journal's encoding, in chunks. To avoid garbage, all chunks share one buffer,
   * so consume each chunk before requesting the next. Throws `LogGapError` if a record was compacted, and `RangeError`
   * if the log ends before `to`.
   */
  recordChunks(from: number, to: number): AsyncGenerator<Uint8Array>;
}

/**
 * Opens the log in the file at `path`. Rejects with a clear error when the file is damaged, is no
 * log, or is open in another process.
 */
export async function openEmbeddedLog(options: EmbeddedLogOptions): Promise<EmbeddedLog> {
  refuseLostWal(options.path);
  // Sources run as TypeScript, builds as JavaScript; the thread's file has the extension of this one.
  const extension = import.meta.url.endsWith(".ts") ? "ts" : "js";
  const data: ThreadOptions = { path: options.path, base: options.base ?? 0, mustExist: options.mustExist ?? false };
  const thread = new Worker(new URL(`./embedded-thread.${extension}`, import.meta.url), {
    workerData: data,
    name: "log",
    execArgv: ["--disable-warning=ExperimentalWarning"],
  });
  const { bounds, snapshot } = await opened(thread).catch((error: unknown) => {
    forgetMergedWal(options.path);
    throw error;
  });
  expectWal(options.path);
  // A crash can leave behind an uncommitted or superseded snapshot file.
  await removeFiles(options.path, snapshot);
  return new SqliteLog(thread, bounds, snapshot, options);
}

function opened(thread: Worker): Promise<Extract<FromThread, { kind: "opened" }>> {
  return new Promise((resolve, reject) => {
    thread.once("error", reject);
    thread.once("message", (message: FromThread) => {
      thread.off("error", reject);
      if (message.kind === "opened") resolve(message);
      else
        reject(
          new Error(
            message.kind === "open-failed" ? message.message : `unexpected ${message.kind} from the log thread`,
          ),
        );
    });
  });
}

interface PendingAppend {
  readonly payload: Uint8Array;
  resolve(index: number): void;
  reject(error: Error): void;
}

interface PendingCall {
  resolve(value: ThreadAnswer[keyof ThreadAnswer]): void;
  reject(error: Error): void;
}

class SqliteLog implements EmbeddedLog {
  readonly payloadMax: number;
  syncs: SyncTimer | undefined;
  readonly #path: string;
  readonly #thread: Worker;
  readonly #logger: Logger;
  /** Cache of the records that some tail has yet to read. The oldest are evicted at the size limit. */
  readonly #recent = new RecentRecords(RECENT_MAX);
  /** Buffer pool for `recordChunks`: read replicas call it every few records, and V8 is slow to free shared memory. */
  readonly #spareBuffers: Uint8Array<SharedArrayBuffer>[] = [];
  /** The active tails, each with the next index to read. */
  readonly #tails: Set<{ next: number }> = new Set();
  readonly #grown = createSignalGate();
  readonly #appends: PendingAppend[] = [];
  readonly #calls = new Map<number, PendingCall>();
  #nextCall = 1;
  #nextSnapshot: number;
  /** Serializes snapshot operations, because a commit deletes all other snapshots, even one that is in use. */
  readonly #inOrder = createMutex();
  #first: number;
  #last: number;
  /** The error that further calls fail with, set once the log is closed or its thread has died. */
  #ended: Error | undefined;
  #isRestarted = false;

  constructor(thread: Worker, bounds: LogBounds, snapshot: SnapshotHead | undefined, options: EmbeddedLogOptions) {
    this.payloadMax = options.payloadMax ?? PAYLOAD_MAX;
    this.#path = options.path;
    this.#thread = thread;
    this.#logger = options.logger;
    this.#first = bounds.first;
    this.#last = bounds.last;
    this.#nextSnapshot = (snapshot?.snapshot ?? 0) + 1;
    thread.on("message", (message: FromThread) => this.#receive(message));
    thread.on("error", (error) => this.#threadDied(error instanceof Error ? error : new Error(String(error))));
    thread.on("exit", (code) => this.#threadDied(new Error(`the log thread exited with code ${code}`)));
  }

  timeSyncs(clock: Clock): void {
    this.syncs = new SyncTimer("embedded", this.#path, clock);
  }

  append(payload: Uint8Array, signal?: AbortSignal): Promise<number> {
    if (payload.length > this.payloadMax)
      return Promise.reject(new PayloadTooLargeError(payload.length, this.payloadMax));
    if (this.#ended !== undefined) return Promise.reject(new AppendError("refused", this.#ended.message));
    if (this.#isRestarted) return Promise.reject(new AppendError("refused", "the log was replaced by a restore"));
    if (signal?.aborted)
      return Promise.reject(new AppendError("refused", "cancelled before it was sent", { cause: signal.reason }));
    const index = new Promise<number>((resolve, reject) => {
      this.#appends.push({ payload, resolve, reject });
    });
    // Copy the payload, because posting a view would clone its entire underlying buffer.
    const copy = new Uint8Array(payload);
    this.#post({ kind: "append", payload: copy }, [copy.buffer]);
    void this.syncs?.time(index);
    return signal === undefined ? index : orAborted(index, signal, givenUp);
  }

  async tail(
    after: number,
    deliver: (records: readonly LogRecord[]) => void | Promise<void>,
    signal: AbortSignal,
  ): Promise<void> {
    const reader = { next: after + 1 };
    this.#tails.add(reader);
    try {
      await this.#follow(reader, deliver, signal);
    } finally {
      this.#tails.delete(reader);
    }
  }

  async #follow(
    reader: { next: number },
    deliver: (records: readonly LogRecord[]) => void | Promise<void>,
    signal: AbortSignal,
  ): Promise<void> {
    const after = reader.next - 1;
    while (!signal.aborted) {
      const { next } = reader;
      if (this.#ended !== undefined) throw this.#ended;
      this.#assertNotCompacted(next);
      if (after > this.#last)
        throw new LogGapError(`the log ends at ${this.#last}, before ${after}: its newest entries were lost`);
      if (next > this.#last) {
        await this.#grown.wait(signal);
        continue;
      }
      const records = this.#recent.from(next) ?? (await this.#read(next));
      if (records.length === 0) continue;
      const busy = deliver(records);
      if (busy !== undefined) await busy;
      reader.next += records.length;
      this.#evictDelivered();
    }
  }

  /**
   * Evicts the cached records that all tails have read. A payload retained for a second reaches V8's old generation,
   * where the bytes held in buffers trigger major garbage collections long before the heap's size would.
   */
  #evictDelivered(): void {
    let through = Number.POSITIVE_INFINITY;
    for (const { next } of this.#tails) through = Math.min(through, next - 1);
    this.#recent.dropThrough(through);
  }

  #assertNotCompacted(index: number): void {
    if (index < this.#first)
      throw new LogGapError(`log entry ${index} was compacted; the oldest remaining entry is ${this.#first}`);
  }

  async *recordChunks(from: number, to: number): AsyncGenerator<Uint8Array> {
    const bytesMax = RECORD_HEAD_BYTES + Math.max(this.payloadMax, READ_MAX);
    const into = this.#spareBuffers.pop() ?? new Uint8Array(new SharedArrayBuffer(bytesMax));
    try {
      for (let next = from; next <= to; ) {
        this.#assertNotCompacted(next);
        const { records, bytes } = await this.#call({ name: "copy", from: next, to, into });
        if (records === 0) throw new RangeError(`the log ends before entry ${next}`);
        yield into.subarray(0, bytes);
        next += records;
      }
    } finally {
      this.#spareBuffers.push(into);
    }
  }

  get lastIndexHere(): number | undefined {
    return this.#ended === undefined ? this.#last : undefined;
  }

  async lastIndex(): Promise<number> {
    if (this.#ended !== undefined) throw this.#ended;
    return this.#last;
  }

  async firstIndex(): Promise<number> {
    if (this.#ended !== undefined) throw this.#ended;
    return this.#first;
  }

  async truncate(index: number): Promise<void> {
    if (index > this.#last) throw new RangeError(`cannot truncate to ${index}: the log ends at ${this.#last}`);
    // Advance `#first` before deleting, so that no tail reads a range that is being deleted.
    this.#first = Math.max(this.#first, index + 1);
    this.#recent.dropThrough(index);
    await this.#call({ name: "truncate", index });
  }

  saveSnapshot(index: number, data: SnapshotData): Promise<void> {
    return this.#save(index, () => this.#saveChunks(index, data));
  }

  saveSnapshotFile(index: number, path: string, signal: AbortSignal): Promise<void> {
    return this.#save(index, async () => {
      signal.throwIfAborted();
      await assertSnapshotIndex(index, path);
      const snapshot = this.#nextSnapshot++;
      const file = fileOf(this.#path, snapshot);
      await linkOrCopy(path, file);
      const { size } = await stat(file);
      signal.throwIfAborted();
      return { index, snapshot, chunks: 0, bytes: size, isFile: true };
    });
  }

  #save(index: number, write: () => Promise<SnapshotHead>): Promise<void> {
    return this.#inOrder(async () => {
      // A restore has made this snapshot obsolete: the records that would follow the snapshot are gone.
      if (index + 1 < this.#first) return;
      const head = await write();
      await this.#call({ name: "snapshot-commit", head });
      await removeFiles(this.#path, head);
    });
  }

  restart(index: number, data: SnapshotData): Promise<void> {
    return this.#inOrder(async () => {
      const head = await this.#saveChunks(index, data);
      if (index <= this.#last)
        throw new RangeError(`cannot restart the log at index ${index}: it already reaches ${this.#last}`);
      // Advance `#first` before the restart, so that no tail reads across the gap.
      this.#first = index + 1;
      this.#isRestarted = true;
      this.#recent.dropThrough(this.#last);
      await this.#call({ name: "snapshot-restart", head });
      this.#last = index;
      this.#grown.open();
      await removeFiles(this.#path, head);
    });
  }

  async #saveChunks(index: number, data: SnapshotData): Promise<SnapshotHead> {
    const snapshot = this.#nextSnapshot++;
    let [chunks, bytes] = [0, 0];
    for await (const chunk of inChunks(data)) {
      await this.#call({ name: "snapshot-chunk", snapshot, n: chunks++, data: new Uint8Array(chunk) });
      bytes += chunk.length;
    }
    return { index, chunks, bytes, snapshot };
  }

  loadSnapshot(): ReturnType<ReplicatedLog["loadSnapshot"]> {
    return this.#inOrder(() => this.#readSnapshot());
  }

  async #readSnapshot(): ReturnType<ReplicatedLog["loadSnapshot"]> {
    const head = await this.#call({ name: "snapshot-head" });
    if (head === undefined) return undefined;
    // For a snapshot file, `head.bytes` includes the framing, so the buffer is trimmed below.
    const data = new Uint8Array(head.bytes);
    let filled = 0;
    for await (const chunk of head.isFile === true
      ? recordsAt(fileOf(this.#path, head.snapshot))
      : this.#chunks(head)) {
      data.set(chunk, filled);
      filled += chunk.length;
    }
    return { index: head.index, data: data.subarray(0, filled) };
  }

  async *#chunks({ snapshot, chunks }: SnapshotHead): AsyncGenerator<Uint8Array> {
    for (let n = 0; n < chunks; n++) yield await this.#call({ name: "snapshot-read", snapshot, n });
  }

  silenceMs(): number {
    return this.#ended === undefined ? 0 : Number.POSITIVE_INFINITY;
  }

  async close(): Promise<void> {
    if (this.#ended !== undefined) return;
    releaseWal(this.#path);
    const closed = this.#call({ name: "close" });
    this.#ended = new Error("the log is closed");
    await closed;
    this.#grown.open();
    await this.#thread.terminate();
    // A snapshot operation that outlived `close` could delete a file of the reopened log.
    await this.#inOrder(async () => undefined);
  }

  async #read(from: number): Promise<LogRecord[]> {
    const payloads = await this.#call({ name: "read", from, bytesMax: READ_MAX });
    // The result is empty only after a concurrent truncation; the caller then rechecks the log's bounds.
    return payloads.map((payload, i) => ({ index: from + i, payload }));
  }

  #receive(message: FromThread): void {
    if (message.kind === "appended") {
      this.#appended(message.first, message.count);
    } else if (message.kind === "append-failed") {
      this.#logger.error({ outcome: message.outcome, records: message.count }, message.message);
      for (const append of this.#appends.splice(0, message.count)) {
        append.reject(new AppendError(message.outcome, message.message));
      }
    } else if (message.kind === "answer") {
      this.#take(message.id)?.resolve(message.value);
    } else if (message.kind === "call-failed") {
      this.#take(message.id)?.reject(new Error(message.message));
    }
  }

  // Wakes the tails before resolving the appends, so that a caller finds its record applied, or about to be.
  #appended(first: number, count: number): void {
    if (this.#ended === undefined) expectWal(this.#path);
    const appends = this.#appends.splice(0, count);
    for (const [i, { payload }] of appends.entries()) this.#recent.push({ index: first + i, payload });
    this.#last = first + count - 1;
    this.#grown.open();
    for (const [i, append] of appends.entries()) append.resolve(first + i);
  }

  #call<C extends ThreadCall>(call: C): Promise<ThreadAnswer[C["name"]]> {
    if (this.#ended !== undefined) return Promise.reject(this.#ended);
    return new Promise((resolve, reject) => {
      const id = this.#nextCall++;
      this.#calls.set(id, { resolve: resolve as PendingCall["resolve"], reject });
      this.#post({ kind: "call", id, call });
    });
  }

  #take(id: number): PendingCall | undefined {
    const call = this.#calls.get(id);
    this.#calls.delete(id);
    return call;
  }

  #post(message: ToThread, transfer: ArrayBuffer[] = []): void {
    this.#thread.postMessage(message, transfer);
  }

  #threadDied(error: Error): void {
    if (this.#ended === undefined) {
      this.#ended = error;
      releaseWal(this.#path);
      this.#logger.error({ err: error }, "the log's thread died");
    }
    for (const append of this.#appends.splice(0))
      append.reject(new AppendError("unknown", error.message, { cause: error }));
    for (const call of this.#calls.values()) call.reject(error);
    this.#calls.clear();
    this.#grown.open();
  }
}

/** Path of snapshot file number `snapshot` of the log at `path`. */
function fileOf(path: string, snapshot: number): string {
  return `${path}.snapshot-${snapshot}`;
}

/** Removes the log's snapshot files, except the file that `head` refers to. */
async function removeFiles(path: string, head: SnapshotHead | undefined): Promise<void> {
  const [folder, all] = [dirname(path), `${basename(path)}.snapshot-`];
  const kept = head?.isFile === true ? basename(fileOf(path, head.snapshot)) : undefined;
  for (const name of await readdir(folder))
    if (name.startsWith(all) && /^\d+$/.test(name.slice(all.length)) && name !== kept)
      await rm(join(folder, name), { force: true });
}

async function* recordsAt(file: string): AsyncGenerator<Uint8Array> {
  try {
    const { records } = await readSnapshotFile(createReadStream(file, { highWaterMark: FILE_READ }));
    yield* records;
  } catch (error) {
    const why = messageOf(error);
    throw new Error(`the log's snapshot at ${file} cannot be read: ${why}`, { cause: error });
  }
}

/**
 * Throws unless the snapshot file has the given index. Reads only the header: the file was just synced, and its
 * checksums are verified when the snapshot is loaded.
 */
async function assertSnapshotIndex(index: number, path: string): Promise<void> {
  const stream = createReadStream(path);
  try {
    const { about } = await readSnapshotFile(stream);
    if (about.index !== index) throw new Error(`the snapshot at ${path} has index ${about.index}, expected ${index}`);
  } finally {
    stream.destroy();
  }
}

/** Passes streamed data through unchanged, and splits a single buffer into chunks. */
async function* inChunks(data: SnapshotData): AsyncGenerator<Uint8Array> {
  if (typeof data === "function") yield* data();
  else for (let at = 0; at < data.length; at += SNAPSHOT_CHUNK) yield data.subarray(at, at + SNAPSHOT_CHUNK);
}

function givenUp(reason: unknown): AppendError {
  return new AppendError("unknown", "cancelled while in progress", { cause: reason });
}
