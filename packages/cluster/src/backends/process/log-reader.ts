import { closeSync, openSync, readSync, statSync } from "node:fs";

const READ_MAX = 4 * 1024 * 1024;

export function sizeOf(file: string): number {
  return statSync(file, { throwIfNoEntry: false })?.size ?? 0;
}

/** Follows a file that another process appends to. */
export class LogReader {
  readonly #file: string;
  #offset: number;

  constructor(file: string, offset: number) {
    this.#file = file;
    this.#offset = offset;
  }

  /** The complete lines written since the last call; of a large amount, only the end. */
  read(): string[] {
    const size = sizeOf(this.#file);
    const from = Math.max(this.#offset, size - READ_MAX);
    if (size <= from) return [];
    const bytes = Buffer.alloc(size - from);
    const fd = openSync(this.#file, "r");
    try {
      readSync(fd, bytes, 0, bytes.length, from);
    } finally {
      closeSync(fd);
    }
    this.#offset = from + bytes.lastIndexOf("\n") + 1;
    return bytes.toString().split("\n").slice(0, -1);
  }
}
