import type { LogLevel, LogLine } from "@steppe/http";
import type { Clock, Logger } from "@steppe/model";

/** Buffer limits for a slow reader. Beyond them the oldest lines are dropped, and a warning gives their number. */
const LINES_MAX = 512;
const BYTES_MAX = 2 ** 20;

const RANK: Readonly<Record<LogLevel, number>> = { trace: 0, debug: 1, info: 2, warn: 3, error: 4 };

/** Streams log lines to readers such as /v1/agent/monitor, at any level, regardless of the logger's own level. */
export class LogTap {
  readonly #clock: Clock;
  readonly #readers: Set<Reader> = new Set();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Returns a logger that writes to both `logger` and the readers, adding `bindings` to every line. Child loggers also
   * write directly to `logger`, so a change of its level applies to them.
   */
  wrap(logger: Logger, bindings?: Readonly<Record<string, unknown>>): Logger {
    const at = (level: "debug" | "info" | "warn" | "error") => (given: object, message: string) => {
      const fields = bindings === undefined ? given : { ...bindings, ...given };
      logger[level](fields, message);
      if (this.#readers.size > 0) this.#publish(level, { ...fields }, message);
    };
    return {
      debug: at("debug"),
      info: at("info"),
      warn: at("warn"),
      error: at("error"),
      child: (more) => this.wrap(logger, { ...bindings, ...more }),
    };
  }

  /** Streams new log lines at `level` or above, until the signal aborts. */
  async *read(level: LogLevel, signal: AbortSignal): AsyncGenerator<LogLine> {
    const reader = new Reader(RANK[level]);
    this.#readers.add(reader);
    const stop = () => reader.wake();
    signal.addEventListener("abort", stop);
    try {
      while (!signal.aborted) {
        const line = reader.next(this.#clock.wallNs());
        if (line !== undefined) yield line;
        else await reader.woken(signal);
      }
    } finally {
      signal.removeEventListener("abort", stop);
      this.#readers.delete(reader);
    }
  }

  #publish(level: LogLevel, fields: Readonly<Record<string, unknown>>, message: string): void {
    const line = { time: this.#clock.wallNs(), level, message, fields: shown(fields) };
    const readers = [...this.#readers].filter(({ rank }) => RANK[level] >= rank);
    const bytes = readers.length === 0 ? 0 : sizeOf(line);
    for (const reader of readers) reader.add(line, bytes);
  }
}

class Reader {
  readonly rank: number;
  readonly #lines: { readonly line: LogLine; readonly bytes: number }[] = [];
  #bytes = 0;
  #dropped = 0;
  wake: () => void = () => undefined;

  constructor(rank: number) {
    this.rank = rank;
  }

  add(line: LogLine, bytes: number): void {
    this.#lines.push({ line, bytes });
    this.#bytes += bytes;
    while (this.#lines.length > LINES_MAX || this.#bytes > BYTES_MAX) {
      this.#shift();
      this.#dropped += 1;
    }
    this.wake();
  }

  next(now: number): LogLine | undefined {
    if (this.#dropped === 0) return this.#shift();
    const fields = { lines: this.#dropped };
    this.#dropped = 0;
    return { time: now, level: "warn", message: "Monitor dropped logs", fields };
  }

  #shift(): LogLine | undefined {
    const oldest = this.#lines.shift();
    this.#bytes -= oldest?.bytes ?? 0;
    return oldest?.line;
  }

  woken(signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      this.wake = resolve;
      if (signal.aborted) resolve();
    });
  }
}

/** Never throws, whatever was logged: a field may have a cycle. */
function sizeOf(line: LogLine): number {
  try {
    return JSON.stringify(line).length;
  } catch {
    return 0;
  }
}

/** Replaces each error with its message and those of its causes. Stack traces appear only in the regular log. */
function shown(fields: Readonly<Record<string, unknown>>): Record<string, unknown> {
  return Object.fromEntries(
    Object.entries(fields).map(([name, value]) => [name, value instanceof Error ? chainOf(value) : value]),
  );
}

function chainOf(error: Error): string {
  return error.cause instanceof Error ? `${error.message}: ${chainOf(error.cause)}` : error.message;
}
