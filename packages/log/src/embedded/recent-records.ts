import { Fifo } from "@steppe/concurrency";
import type { LogRecord } from "../log.ts";

/** The newest records of a log, dense and ascending, as many as fit into `bytesMax`. */
export class RecentRecords {
  readonly #bytesMax: number;
  readonly #records = new Fifo<LogRecord>();
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** `record` must follow the last one pushed. */
  push(record: LogRecord): void {
    this.#records.push(record);
    this.#bytes += record.payload.length;
    while (this.#bytes > this.#bytesMax && this.#records.length > 1) this.#dropOldest();
  }

  /** All cached records from `index` on. Undefined if the cache is empty or starts after `index`. */
  from(index: number): LogRecord[] | undefined {
    const oldest = this.#records.peekFront();
    if (oldest === undefined || index < oldest.index) return undefined;
    const skipped = index - oldest.index;
    const length = this.#records.length - skipped;
    return Array.from({ length }, (_, n) => this.#records.peekAt(skipped + n) as LogRecord);
  }

  dropThrough(index: number): void {
    while ((this.#records.peekFront()?.index ?? Number.POSITIVE_INFINITY) <= index) this.#dropOldest();
  }

  #dropOldest(): void {
    this.#bytes -= this.#records.shift()?.payload.length ?? 0;
  }
}
