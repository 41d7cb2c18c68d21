// The numbered files of one output stream: `<name>.0`, `<name>.1` and so on.
//
// 1. Only the file with the highest number grows. A file is complete once a later one exists.
// 2. A file ends with the first newline in its last `lineBytesMax` bytes, or else at exactly the size limit. The next
//    file is created only when there is output to write to it.
// 3. Tasks can write to the directory, so a link, FIFO or device that has a log file's name is skipped.
import { closeSync, constants, fstatSync, openSync, readdirSync, readSync, unlinkSync, writeSync } from "node:fs";
import { dirname, join } from "node:path";
import { unlessMissing } from "@steppe/runtime/unless-missing";
import { type Pinned, pinInside } from "../../inside-dir.ts";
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
  /** Lines up to this length are not split between files. Default: 0. */
  readonly lineBytesMax?: number;
}

/** As in Nomad. */
const LINE_BYTES_MAX = 32 * 1024;
const NEWLINE = 0x0a;

export function taskLog({ logsDir, taskName, logs }: TaskContext, stream: LogStream): LogFiles {
  const { filesMax, fileBytesMax } = logs;
  const lineBytesMax = Math.min(LINE_BYTES_MAX, Math.floor(fileBytesMax / 32));
  return { dir: logsDir, name: `${taskName}.${stream}`, filesMax, fileBytesMax, lineBytesMax };
}

export function logPath({ dir, name }: LogName, number: number): string {
  return join(dir, `${name}.${number}`);
}

function pinLogDir({ dir }: LogName): Pinned {
  return pinInside(dirname(dir), dir);
}

/** The numbers of the existing log files, in ascending order. Empty if the directory is gone. */
export function logNumbers(log: LogName): number[] {
  using dir = unlessMissing(() => pinLogDir(log));
  return dir === undefined ? [] : numbersIn(dir, log.name);
}

function numbersIn(dir: Pinned, name: string): number[] {
  return readdirSync(dir.handle)
    .filter((file) => file.startsWith(`${name}.`) && /^(0|[1-9]\d{0,14})$/.test(file.slice(name.length + 1)))
    .map((file) => Number(file.slice(name.length + 1)))
    .sort((a, b) => a - b);
}

/** Undefined if the log file is missing, or is not a regular file that the agent may read. */
export function pinLog(log: LogName, number: number): Pinned | undefined {
  using dir = unlessMissing(() => pinLogDir(log));
  const file = dir && unlessMissing(() => dir.child(`${log.name}.${number}`));
  if (file?.isReadable) return file;
  file?.[Symbol.dispose]();
  return undefined;
}

/** A complete file has at least this size. */
export function fileBytesMin({ fileBytesMax, lineBytesMax = 0 }: LogFiles): number {
  return fileBytesMax - lineBytesMax;
}

/** At most `length` bytes; a negative `from` counts from the end. Empty if the file is gone. */
export function readRange(files: LogName, number: number, from: number, length: number): Buffer {
  using file = pinLog(files, number);
  const size = file?.info.size ?? 0;
  const start = from < 0 ? Math.max(0, size + from) : from;
  const bytes = Buffer.allocUnsafe(Math.max(0, Math.min(length, size - start)));
  if (file === undefined || bytes.length === 0) return bytes;
  const fd = file.open();
  try {
    return bytes.subarray(0, readSync(fd, bytes, 0, bytes.length, start));
  } finally {
    closeSync(fd);
  }
}

/** Deletes the files with a lower number. */
export function removeLogsBefore(log: LogName, number: number): void {
  using dir = pinLogDir(log);
  removeBefore(dir, log.name, number);
}

function removeBefore(dir: Pinned, name: string, number: number): void {
  for (const n of numbersIn(dir, name).filter((it) => it < number)) {
    using file = unlessMissing(() => dir.child(`${name}.${n}`));
    if (file?.info.isDirectory() === false) unlessMissing(() => unlinkSync(dir.entry(`${name}.${n}`)));
  }
}

/** Appends to the newest log file, and rotates when it is full. */
export class LogAppender {
  readonly #files: LogFiles;
  readonly dir: Pinned;
  /** Whether the newest existing entry was unusable (rule 3), so that the appender started a new file. */
  readonly hasSkipped: boolean;
  fd: number;
  number: number;
  /** Whether the newest file ends with its final newline (rule 2), and so is full even below the size limit. */
  hasLastLine: boolean;

  constructor(files: LogFiles) {
    this.#files = files;
    this.dir = pinLogDir(files);
    try {
      const newest = numbersIn(this.dir, files.name).at(-1) ?? 0;
      [this.number, this.fd] = this.#open(newest);
      this.hasSkipped = this.number > newest;
      this.hasLastLine = this.size > fileBytesMin(files) && readRange(files, this.number, -1, 1)[0] === NEWLINE;
    } catch (error) {
      this.dir[Symbol.dispose]();
      throw error;
    }
  }

  /** Bytes in the newest file, up to the limit. */
  get size(): number {
    return Math.min(fstatSync(this.fd).size, this.#files.fileBytesMax);
  }

  append(data: Uint8Array): void {
    for (let at = 0; at < data.length; ) {
      if (this.hasLastLine || this.size === this.#files.fileBytesMax) this.#rotate();
      const { size } = this;
      const fitting = data.subarray(at, at + this.#files.fileBytesMax - size);
      const lastLineEnd = fitting.indexOf(NEWLINE, Math.max(0, fileBytesMin(this.#files) - size)) + 1;
      const written = writeSync(this.fd, fitting.subarray(0, lastLineEnd || fitting.length));
      this.hasLastLine = lastLineEnd > 0 && written === lastLineEnd;
      at += written;
    }
  }

  close(): void {
    closeSync(this.fd);
    this.dir[Symbol.dispose]();
  }

  #rotate(): void {
    const full = this.fd;
    [this.number, this.fd] = this.#open(this.number + 1);
    this.hasLastLine = false;
    closeSync(full);
  }

  /** Opens or creates the first usable file numbered `from` or higher, and deletes the files beyond `filesMax`. */
  #open(from: number): [number: number, fd: number] {
    const { name, filesMax } = this.#files;
    const flags = constants.O_WRONLY | constants.O_APPEND;
    for (let number = from; ; number += 1) {
      using found = unlessMissing(() => this.dir.child(`${name}.${number}`));
      if (found?.isWritable === false) continue;
      const path = this.dir.entry(`${name}.${number}`);
      const fd = found?.open(flags) ?? openSync(path, flags | constants.O_CREAT | constants.O_EXCL);
      removeBefore(this.dir, name, number + 1 - filesMax);
      return [number, fd];
    }
  }
}
