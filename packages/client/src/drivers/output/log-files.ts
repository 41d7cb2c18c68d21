// The numbered files of one output stream: `<name>.0`, `<name>.1` and so on.
//
// 1. Only the file with the highest number grows. A file is complete once a later one exists.
// 2. A file is filled to exactly the size limit, and the next one is created only when there is a byte for it.
import { closeSync, constants, fstatSync, lstatSync, openSync, readdirSync, rmSync, writeSync } from "node:fs";
import { join } from "node:path";
import type { TaskContext } from "../driver.ts";

export const LOG_STREAMS = ["stdout", "stderr"] as const;
export type LogStream = (typeof LOG_STREAMS)[number];

export interface LogName {
  readonly dir: string;
  readonly name: string;
}

export interface LogFiles extends LogName {
  readonly filesMax: number;
  readonly fileBytesMax: number;
}

/** A task with access to the log directory may put a link or a FIFO where a log file should be. */
export const PLAIN_FILE: number = constants.O_NOFOLLOW | constants.O_NONBLOCK;

export function taskLog({ logsDir, taskName, logs }: TaskContext, stream: LogStream): LogFiles {
  const { filesMax, fileBytesMax } = logs;
  return { dir: logsDir, name: `${taskName}.${stream}`, filesMax, fileBytesMax };
}

export function logPath({ dir, name }: LogName, number: number): string {
  return join(dir, `${name}.${number}`);
}

/** Ascending; none if the directory is gone. */
export function logNumbers({ dir, name }: LogName): number[] {
  try {
    return readdirSync(dir)
      .filter((file) => file.startsWith(`${name}.`) && /^(0|[1-9]\d{0,14})$/.test(file.slice(name.length + 1)))
      .map((file) => Number(file.slice(name.length + 1)))
      .sort((a, b) => a - b);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return [];
    throw error;
  }
}

/** Deletes the files with a lower number. */
export function removeLogsBefore(files: LogName, number: number): void {
  for (const n of logNumbers(files)) if (n < number) rmSync(logPath(files, n), { force: true });
}

/** The newest file, open for appending. */
export class LogAppender {
  readonly #files: LogFiles;
  fd: number;
  number: number;

  constructor(files: LogFiles) {
    const newest = logNumbers(files).at(-1) ?? 0;
    const isUsable = lstatSync(logPath(files, newest), { throwIfNoEntry: false })?.isFile() ?? true;
    this.#files = files;
    this.number = isUsable ? newest : newest + 1;
    this.fd = this.#open(this.number);
  }

  /** Bytes in the newest file, up to the limit. */
  get size(): number {
    return Math.min(fstatSync(this.fd).size, this.#files.fileBytesMax);
  }

  append(data: Uint8Array): void {
    for (let at = 0; at < data.length; ) {
      const room = this.#files.fileBytesMax - this.size;
      if (room === 0) this.#rotate();
      else at += writeSync(this.fd, data.subarray(at, at + room));
    }
  }

  close(): void {
    closeSync(this.fd);
  }

  #rotate(): void {
    const next = this.#open(this.number + 1);
    this.close();
    this.fd = next;
    this.number += 1;
  }

  #open(number: number): number {
    const flags = constants.O_WRONLY | constants.O_CREAT | constants.O_APPEND | PLAIN_FILE;
    const fd = openSync(logPath(this.#files, number), flags);
    removeLogsBefore(this.#files, number + 1 - this.#files.filesMax);
    return fd;
  }
}
