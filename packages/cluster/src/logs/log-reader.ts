import { closeSync, openSync, readSync, statSync } from "node:fs";

export type LogLine = Readonly<Record<string, unknown>> & { readonly msg: string };

export const LINES_KEPT = 5_000;
const READ_MAX = 4 * 1024 * 1024;

export function sizeOf(file: string): number {
  return statSync(file, { throwIfNoEntry: false })?.size ?? 0;
}

export function parseLine(text: string): LogLine {
  try {
    const line: unknown = JSON.parse(text);
    if (typeof line === "object" && line !== null && "msg" in line && typeof line.msg === "string")
      return { ...line, msg: line.msg };
  } catch {
    // Node and nats-server print plain text.
  }
  return { msg: text };
}

/** Follows a log that another process appends to. */
export class LogReader {
  readonly #file: string;
  #offset: number;
  #lines: readonly LogLine[] = [];

  constructor(file: string, offset: number) {
    this.#file = file;
    this.#offset = offset;
  }

  /** The last few thousand complete lines, oldest first. */
  read(): readonly LogLine[] {
    const size = sizeOf(this.#file);
    const from = Math.max(this.#offset, size - READ_MAX);
    if (size <= from) return this.#lines;
    const bytes = Buffer.alloc(size - from);
    const fd = openSync(this.#file, "r");
    try {
      readSync(fd, bytes, 0, bytes.length, from);
    } finally {
      closeSync(fd);
    }
    this.#offset = from + bytes.lastIndexOf("\n") + 1;
    this.#lines = [...this.#lines, ...bytes.toString().split("\n").slice(0, -1).map(parseLine)].slice(-LINES_KEPT);
    return this.#lines;
  }
}
