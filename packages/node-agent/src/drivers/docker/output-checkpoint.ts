// Appends a container's output to its log files exactly once, although the agent may be killed at any moment.
//
// After each append, a checkpoint records the position in the source together with the end of the log. Whatever the
// log holds beyond the checkpoint was written just before a crash, and is skipped when the source repeats it.
import { closeSync, constants, openSync, readFileSync, writeSync } from "node:fs";
import { fileBytesMin, LogAppender, type LogFiles, pinLog } from "../output/log-files.ts";

export interface SpoolCursor {
  readonly kind: "spool";
  /** Counted from the first byte that was ever spooled. */
  readonly offset: number;
  /** Payload bytes until the next frame header. */
  readonly frameLeft: number;
}

export interface EngineCursor {
  readonly kind: "engine";
  /** The timestamp of the last copied record, in Unix nanoseconds, as a decimal string. */
  readonly timeNs: string;
  /** How many records with that time were copied. */
  readonly count: number;
}

export type Cursor = SpoolCursor | EngineCursor;

interface Checkpoint {
  readonly cursor: Cursor;
  readonly number: number;
  readonly size: number;
}

/** Checkpoints are padded to a fixed length, so that a single write replaces the previous one. */
const CHECKPOINT_BYTES = 160;

export class CheckpointedLog {
  readonly #log: LogAppender;
  readonly #fd: number;
  #skipBytes = 0;
  /** The position in the source at which copying resumes. */
  cursor: Cursor;

  constructor(files: LogFiles, path: string, initial: Cursor) {
    const saved = readCheckpoint(path);
    this.cursor = saved?.cursor ?? initial;
    this.#log = new LogAppender(files);
    try {
      this.#fd = openSync(path, constants.O_WRONLY | constants.O_CREAT);
    } catch (error) {
      this.#log.close();
      throw error;
    }
    if (saved === undefined || this.#log.hasSkipped || this.#log.number < saved.number) return;
    const beyond = bytesBetween(files, saved.number, this.#log.number) + this.#log.size - saved.size;
    this.#skipBytes = Math.max(0, beyond);
  }

  /** `cursor` is the position in the source after these chunks. After a failure, close this log and reopen it. */
  append(chunks: readonly Buffer[], cursor: Cursor): void {
    const data = Buffer.concat(chunks);
    this.#log.append(data.subarray(this.#skipBytes));
    this.#skipBytes = Math.max(0, this.#skipBytes - data.length);
    this.cursor = cursor;
    const checkpoint: Checkpoint = { cursor, number: this.#log.number, size: this.#log.size - this.#skipBytes };
    writeSync(this.#fd, JSON.stringify(checkpoint).padEnd(CHECKPOINT_BYTES), 0);
  }

  close(): void {
    this.#log.close();
    closeSync(this.#fd);
  }
}

/**
 * The total size of the files from `first` up to, but not including, `end`. A deleted file counts with the minimum size
 * of a complete file, which may duplicate the end of its last line but loses no output.
 */
function bytesBetween(files: LogFiles, first: number, end: number): number {
  const oldestKept = Math.max(first, end - files.filesMax);
  let bytes = (oldestKept - first) * fileBytesMin(files);
  for (let number = oldestKept; number < end; number += 1) {
    using file = pinLog(files, number);
    bytes += file?.info.size ?? fileBytesMin(files);
  }
  return bytes;
}

function readCheckpoint(path: string): Checkpoint | undefined {
  try {
    return JSON.parse(readFileSync(path, "utf8")) as Checkpoint;
  } catch (error) {
    // The checkpoint was never written, or was lost in a power failure.
    if (error instanceof SyntaxError || (error as NodeJS.ErrnoException).code === "ENOENT") return undefined;
    throw error;
  }
}
