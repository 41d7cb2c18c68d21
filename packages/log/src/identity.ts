import { crc32 } from "node:zlib";

/**
 * Identifies one of a region's logs. A lost log is replaced by a log with a higher epoch, whose records start after
 * `base`, so that no index is reused.
 */
export interface LogIdentity {
  /** 0 for a region's first log; each rebuild adds one. */
  readonly epoch: number;
  /** Distinguishes two logs of the same epoch. Empty for a region's first log. */
  readonly id: string;
  /** Index before the first record. */
  readonly base: number;
}

/**
 * Indexes that a new log skips if the old log's end is unknown: a restore does not stop writes at once, and an
 * operator may rebuild without the server that has the newest entries.
 */
export const INDEX_GAP = 100_000;

export function sameLog(a: LogIdentity, b: LogIdentity): boolean {
  return a.epoch === b.epoch && a.id === b.id && a.base === b.base;
}

/** A record's index and checksum, by which servers compare records without sending the payloads. */
export interface RecordMark {
  readonly index: number;
  readonly crc: number;
}

export function markOf({ index, payload }: { readonly index: number; readonly payload: Uint8Array }): RecordMark {
  return { index, crc: crc32(payload) };
}

/** The log identity in the snapshot that moves a server from its embedded log to NATS. No stream has this identity. */
export const EMBEDDED_LOG: LogIdentity = { epoch: 0, id: "embedded", base: 0 };
