import type { LogIdentity, RecordMark } from "./identity.ts";
import type { Report } from "./position.ts";
import type { SyncTimer } from "./sync-timer.ts";

/**
 * One region's ordered log of opaque records. Every replica reads the same records at the same indexes.
 *
 * - Indexes are positive and consecutive, starting at `base + 1`. A rebuilt log has a higher base, so indexes never
 *   decrease.
 * - `append` is acknowledged only when the log will not lose the record. After an `AppendError` with the outcome
 *   "unknown", the record may or may not appear later: the caller resends the same bytes, and the state machine detects
 *   duplicates by request ID. After "refused", the record never appears.
 * - Records are immutable: neither the log nor its caller may modify a payload after handing it over.
 */
export interface ReplicatedLog {
  /** Creation time of the log's stream, in RFC 3339; the same for all readers. Absent if the log is not a stream. */
  readonly created?: string | undefined;

  /** Largest payload that `append` accepts, in bytes. */
  readonly payloadMax: number;

  /** Times the syncs of the log's records to this process's own disk. Absent if there are none. */
  readonly syncs?: SyncTimer | undefined;

  /**
   * Adds a record; resolves with its index. `signal` ends the wait, not the append. The log neither resends the record nor
   * gives up before `graceMs` has passed, which may grow meanwhile: each copy would cost a slow disk another sync.
   */
  append(payload: Uint8Array, signal?: AbortSignal, graceMs?: () => number): Promise<number>;

  /** How long the syncs of the log's leader take now, if its server reports that. */
  leaderSyncMs?(): number;

  /**
   * Delivers every record after index `after`, in order and without gaps, and resolves when the signal aborts. Survives
   * lost connections. Calls to `deliver` never overlap. If given, `durable` resolves once the delivered records are
   * synced to the local disk.
   *
   * Rejects with `LogGapError` if:
   * - the next records were compacted (restart from a newer snapshot),
   * - the log ends before `after` (its tail was lost), or
   * - the record at `after` does not match `seen`, the caller's mark of that record.
   */
  tail(
    after: number,
    deliver: (records: readonly LogRecord[], durable?: Promise<void>) => void | Promise<void>,
    signal: AbortSignal,
    seen?: RecordMark,
  ): Promise<void>;

  /**
   * Index of the newest record at some moment after the call, according to the log's leader. That record may still be
   * committing. Undefined if the leader may be stale; only an append can then establish the last index.
   */
  lastIndex(signal?: AbortSignal): Promise<number | undefined>;

  /** Index of the oldest record still kept; one more than the newest when there is none. */
  firstIndex(signal?: AbortSignal): Promise<number>;

  /** Drops the records up to and including `index`. A saved snapshot must cover `index`. */
  truncate(index: number): Promise<void>;

  /** Durably stores `data`, the state at `index`, replacing the log's previous snapshot. */
  saveSnapshot(index: number, data: SnapshotData): Promise<void>;

  /** The newest snapshot, or undefined when none was saved. */
  loadSnapshot(): Promise<{ readonly index: number; readonly data: Uint8Array } | undefined>;

  /**
   * Like `loadSnapshot`, but streams the snapshot to `take`, and resolves with its result. If a newer snapshot replaces
   * that one meanwhile, its chunks throw, and `take` is called again. Absent if the log cannot stream.
   */
  readSnapshot?<T>(take: (snapshot: SnapshotStream) => Promise<T>): Promise<T | undefined>;

  /** The last index, known synchronously if this process owns the log. Undefined for a remote or closed log. */
  readonly lastIndexHere?: number | undefined;

  /**
   * Monotonic milliseconds since this process last heard from the log. Returns 0 while the connection is healthy,
   * including the few seconds of a leader election.
   */
  silenceMs(): number;

  /** The log's replicas, in any order. Absent if the log exists only in this process. */
  replicas?(signal?: AbortSignal): Promise<readonly LogReplica[]>;

  close(): Promise<void>;
}

/** Where a log begins and ends. */
export interface LogSpan {
  /** Index of the oldest record kept; one more than the newest when there is none. */
  readonly first: number;
  readonly last: number;
}

/** One of a region's successive logs. When a log is lost, a log with a new identity replaces it. */
export interface RegionLog extends ReplicatedLog {
  readonly identity: LogIdentity;

  /**
   * The log's current index range according to its leader, regardless of indexes that this process saw earlier.
   * Undefined if the log no longer exists. Rejects with `LogGapError` if the log was replaced.
   */
  span(signal?: AbortSignal): Promise<LogSpan | undefined>;

  /** The mark of the record at `index`; undefined if the log has no such record. */
  markAt(index: number, signal?: AbortSignal): Promise<RecordMark | undefined>;

  /**
   * Calls `listener` on each break: a lost connection or a leader change, after which the log's content may have
   * changed unnoticed. Returns a function that unsubscribes.
   */
  onBreak(listener: (why: string) => void): () => void;
}

/** A process that has not heard from the log for this long is partitioned; requests should go to other servers. */
export const SILENCE_MAX_MS = 3000;

/** One NATS node's replica of the log. */
export interface LogReplica {
  readonly name: string;
  readonly leader: boolean;
  /** Whether the replica has all acknowledged records. */
  readonly current: boolean;
  readonly offline: boolean;
  /** Records behind the leader. */
  readonly lag: number;
  /** Time since the leader last heard from this replica; 0 for the leader itself, and before any contact. */
  readonly silentMs: number;
}

/** The NATS nodes that replicate one stream, or the cluster's metadata. */
export interface RaftGroup {
  readonly name: string;
  /** The configured number of members. */
  readonly size: number;
  readonly members: readonly LogReplica[];
}

/** A snapshot's bytes: either one buffer, or a function that streams them from the start on every call. */
export type SnapshotData = Uint8Array | (() => AsyncIterable<Uint8Array>);

export interface SnapshotStream {
  readonly index: number;
  /** Can be read once. A chunk may end within a record. */
  readonly chunks: AsyncIterable<Uint8Array>;
}

export interface LogRecord {
  readonly index: number;
  readonly payload: Uint8Array;
}

/** With the outcome `unknown`, the record may still appear in the log. With `refused`, it never will. */
export class AppendError extends Error {
  readonly outcome: "unknown" | "refused";
  /** A cause that an operator must fix, such as full storage. Reported to callers whose writes time out. */
  readonly obstacle: string | undefined;

  constructor(
    outcome: "unknown" | "refused",
    message: string,
    { obstacle, ...options }: ErrorOptions & { readonly obstacle?: string | undefined } = {},
  ) {
    super(message, options);
    this.name = "AppendError";
    this.outcome = outcome;
    this.obstacle = obstacle;
  }
}

export class PayloadTooLargeError extends Error {
  constructor(bytes: number, max: number) {
    super(`log entry of ${bytes} bytes is larger than the limit of ${max} bytes`);
    this.name = "PayloadTooLargeError";
  }
}

/** NATS lists the region's newest log, but none of its replicas answers as the leader. */
export class LeaderlessLogError extends Error {
  /** Deletes the leaderless log's stream. */
  readonly remove: () => Promise<void>;

  constructor(stream: string, remove: () => Promise<void>, options: ErrorOptions) {
    super(`stream ${stream} has no leader`, options);
    this.name = "LeaderlessLogError";
    this.remove = remove;
  }
}

/** The log lacks records that this replica needs, or that this or another server has applied. */
export class LogGapError extends Error {
  /** The other server's report that revealed the gap, if the gap was found that way. */
  readonly evidence: Report | undefined;

  constructor(message: string, evidence?: Report) {
    super(message);
    this.name = "LogGapError";
    this.evidence = evidence;
  }
}
