// Limits the total size of the state. All servers hold the same state, so without a limit they would run out of memory
// together, and again after each restart.
import { type Clock, type Logger, SteppeError } from "@steppe/model";
import type { Command } from "@steppe/proto";
import type { Writer } from "./write.ts";

export interface Heap {
  readonly limitBytes: number;
  /** The heap usage after the last full garbage collection. */
  readonly bytes: number;
  /** Runs a full garbage collection. */
  collect(): void;
}

/** The heap is full above this fraction of its limit. V8 aborts if frequent collections leave over 80% in use. */
const SHARE_MAX = 0.75;
/** A forced collection blocks the server for about a second for each 2 GB. */
const COLLECT_EVERY_MS = 10_000;

/** Refuses requests that need memory while the heap is nearly full. A process has one guard. */
export class HeapGuard {
  readonly limitBytes: number;
  /** The guard refuses above this much live heap. */
  readonly thresholdBytes: number;
  /** The requests refused since the process started. */
  readonly refusals: Record<"write" | "read", number> = { write: 0, read: 0 };
  readonly #heap: Heap;
  readonly #clock: Clock;
  readonly #logger: Logger;
  #collectedMs = Number.NEGATIVE_INFINITY;
  #isLogged = false;

  constructor(heap: Heap, clock: Clock, logger: Logger) {
    this.limitBytes = heap.limitBytes;
    this.thresholdBytes = SHARE_MAX * heap.limitBytes;
    this.#heap = heap;
    this.#clock = clock;
    this.#logger = logger;
  }

  /** The heap usage after the last full garbage collection. */
  get liveBytes(): number {
    return this.#heap.bytes;
  }

  /** Refuses the writes that add jobs and variables while the heap is nearly full. Writes that free memory pass. */
  over(writer: Writer): Writer {
    return {
      ...writer,
      write: async (options, call, kind) => {
        if (addsToState(kind)) this.#check();
        return await writer.write(options, call, kind);
      },
    };
  }

  #check(): void {
    const isFull = () => this.liveBytes > this.thresholdBytes;
    if (isFull() && this.#clock.monotonicMs() - this.#collectedMs >= COLLECT_EVERY_MS) {
      // `heap.bytes` may predate a purge, because V8 collects only when more memory is allocated.
      this.#heap.collect();
      this.#collectedMs = this.#clock.monotonicMs();
      this.#isLogged = false;
    }
    if (!isFull()) return;
    const problem =
      `the server is nearly out of memory: ${mebibytes(this.liveBytes)} of its heap of ${mebibytes(this.limitBytes)} ` +
      "are in use. Purge jobs, run `steppe system gc`, or raise the limit with NODE_OPTIONS=--max-old-space-size=<MB>";
    if (!this.#isLogged) this.#logger.error({}, `refusing new jobs and variables, because ${problem}`);
    this.#isLogged = true;
    this.refusals.write += 1;
    throw new SteppeError("refused", problem);
  }
}

function addsToState(kind: NonNullable<Command["Kind"]>): boolean {
  if (kind.$case === "WriteVariable") return !kind.value.Delete;
  return kind.$case === "RegisterJob" || kind.$case === "DispatchJob";
}

function mebibytes(bytes: number): string {
  return `${Math.round(bytes / 2 ** 20)} MiB`;
}
