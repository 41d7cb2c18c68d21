// The logs of several processes as one, in the order of time.
import { closeSync, fstatSync, openSync, readSync } from "node:fs";
import { unlessMissing } from "@steppe/runtime/unless-missing";
import type { ProcessLog } from "./kept-logs.ts";
import { type LogLine, parseLine } from "./log-reader.ts";

/** A line with pino's fields, and the ID of the process that wrote it. Plain text has no `level` and no `time`. */
export type ProcessLine = LogLine & { readonly process: string };

interface Timed {
  readonly line: ProcessLine;
  readonly timeMs: number;
}

const CHUNK_BYTES = 64 * 1024;
/** Enough to hold the time of a log's first line. */
const HEAD_BYTES = 64;
const NATS_LINE = /^\[\d+\] (\d{4})\/(\d\d)\/(\d\d) ([\d:]{8}\.\d{3})\d* \[(TRC|DBG|INF|WRN|ERR|FTL)\] (.*)$/s;
const NATS_LEVELS = { TRC: "trace", DBG: "debug", INF: "info", WRN: "warn", ERR: "error", FTL: "fatal" } as const;

export class MergedLogs {
  readonly #files = new Map<string, LogFile>();

  /**
   * Yields the lines that earlier calls have not, oldest first. Each process's lines keep their order, whatever its
   * clock does. An unfinished last line is left for the next call, unless this one `isLast`.
   */
  *read(logs: readonly ProcessLog[], isLast: boolean): Generator<ProcessLine> {
    const sources = logs.map((log) => {
      const file = this.#files.get(log.logFile) ?? new LogFile(log);
      this.#files.set(log.logFile, file);
      const rest = file.read(isLast);
      return { rest, next: rest.next().value };
    });
    try {
      for (;;) {
        const timeOf = ({ next }: (typeof sources)[number]): number => next?.timeMs ?? Number.POSITIVE_INFINITY;
        const oldest = sources.reduce((a, b) => (a && timeOf(a) <= timeOf(b) ? a : b), sources[0]);
        if (oldest?.next === undefined) return;
        yield oldest.next.line;
        oldest.next = oldest.rest.next().value;
      }
    } finally {
      for (const { rest } of sources) rest.return(undefined);
    }
  }
}

class LogFile {
  readonly #log: ProcessLog;
  #offset = 0;
  #head = "";

  constructor(log: ProcessLog) {
    this.#log = log;
  }

  /** A line without a time, as of a crash, takes that of the next line, or else that of the file's last change. */
  *read(isLast: boolean): Generator<Timed, undefined> {
    const fd = unlessMissing(() => openSync(this.#log.logFile, "r"));
    if (fd === undefined) return;
    try {
      const { size, mtimeMs } = fstatSync(fd);
      this.#rewindIfNew(fd);
      const waiting: ProcessLine[] = [];
      for (const text of this.#texts(fd, size, isLast)) {
        const line = { ...(fromNats(text) ?? parseLine(text)), process: this.#log.id } as ProcessLine;
        const timeMs = Date.parse(String(line.time));
        waiting.push(line);
        if (!Number.isNaN(timeMs)) for (const it of waiting.splice(0)) yield { line: it, timeMs };
      }
      for (const line of waiting) yield { line, timeMs: mtimeMs };
    } finally {
      closeSync(fd);
    }
  }

  /**
   * A log is known by its beginning, not by its size: a daemon that takes over a container writes the same log again,
   * and a new container or cluster puts another one in its place.
   */
  #rewindIfNew(fd: number): void {
    const head = readAt(fd, 0, HEAD_BYTES).toString("latin1");
    if (this.#head.startsWith(head)) return;
    if (!head.startsWith(this.#head)) this.#offset = 0;
    this.#head = head;
  }

  *#texts(fd: number, size: number, isLast: boolean): Generator<string> {
    let rest = Buffer.alloc(0);
    for (;;) {
      const from = this.#offset + rest.length;
      const chunk = readAt(fd, from, Math.min(Math.max(CHUNK_BYTES, rest.length), size - from));
      if (chunk.length === 0) break;
      const bytes = Buffer.concat([rest, chunk]);
      const end = bytes.lastIndexOf("\n") + 1;
      this.#offset += end;
      rest = bytes.subarray(end);
      yield* bytes.toString("utf8", 0, end).split("\n").filter(Boolean);
    }
    if (isLast && rest.length > 0) yield rest.toString();
  }
}

function readAt(fd: number, position: number, length: number): Buffer {
  const bytes = Buffer.allocUnsafe(Math.max(0, length));
  return bytes.subarray(0, readSync(fd, bytes, 0, bytes.length, position));
}

/** nats-server gives no time zone. Both backends run it in UTC. */
function fromNats(text: string): LogLine | undefined {
  const [, year, month, day, time, level, msg] = NATS_LINE.exec(text) ?? [];
  if (msg === undefined) return undefined;
  return { level: NATS_LEVELS[level as keyof typeof NATS_LEVELS], time: `${year}-${month}-${day}T${time}Z`, msg };
}
