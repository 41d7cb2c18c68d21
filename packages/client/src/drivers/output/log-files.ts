// The numbered files of one output stream: `<name>.0`, `<name>.1` and so on.
//
// 1. Only the file with the highest number grows. A file is complete once a later one exists.
// 2. A file is filled to exactly the size limit, and the next one is created only when there is a byte for it.
// 3. Tasks can write to the directory. A link, a FIFO or a device that has a log file's name is passed over.
import { closeSync, constants, fstatSync, openSync, readdirSync, unlinkSync, writeSync } from "node:fs";
import { dirname, join } from "node:path";
import { type Pinned, pinInside, unlessMissing } from "../../inside-dir.ts";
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

export function taskLog({ logsDir, taskName, logs }: TaskContext, stream: LogStream): LogFiles {
  const { filesMax, fileBytesMax } = logs;
  return { dir: logsDir, name: `${taskName}.${stream}`, filesMax, fileBytesMax };
}

export function logPath({ dir, name }: LogName, number: number): string {
  return join(dir, `${name}.${number}`);
}

export function pinLogDir({ dir }: LogName): Pinned {
  return pinInside(dirname(dir), dir);
}

/** Ascending; none if the directory is gone. */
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

/** Undefined if it is missing, or not a file that the agent may read. */
export function pinLog(log: LogName, number: number): Pinned | undefined {
  using dir = unlessMissing(() => pinLogDir(log));
  const file = dir && unlessMissing(() => dir.child(`${log.name}.${number}`));
  if (file?.isReadable) return file;
  file?.[Symbol.dispose]();
  return undefined;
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

/** The newest file, open for appending. */
export class LogAppender {
  readonly #files: LogFiles;
  readonly dir: Pinned;
  /** The newest file was one to pass over, so this one does not continue it. */
  readonly hasSkipped: boolean;
  fd: number;
  number: number;

  constructor(files: LogFiles) {
    this.#files = files;
    this.dir = pinLogDir(files);
    try {
      const newest = numbersIn(this.dir, files.name).at(-1) ?? 0;
      [this.number, this.fd] = this.#open(newest);
      this.hasSkipped = this.number > newest;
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
      const room = this.#files.fileBytesMax - this.size;
      if (room === 0) this.#rotate();
      else at += writeSync(this.fd, data.subarray(at, at + room));
    }
  }

  close(): void {
    closeSync(this.fd);
    this.dir[Symbol.dispose]();
  }

  #rotate(): void {
    const full = this.fd;
    [this.number, this.fd] = this.#open(this.number + 1);
    closeSync(full);
  }

  /** The first usable file from that number on. */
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
