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

/** Refuses the writes that add jobs and variables while the heap is nearly full. Writes that free memory pass. */
export function guardHeap(writer: Writer, heap: Heap, clock: Clock, logger: Logger): Writer {
  const isFull = () => heap.bytes > SHARE_MAX * heap.limitBytes;
  const problem = () =>
    `the server is nearly out of memory: ${mebibytes(heap.bytes)} of its heap of ${mebibytes(heap.limitBytes)} are in ` +
    "use. Purge jobs, run `steppe system gc`, or raise the limit with NODE_OPTIONS=--max-old-space-size=<MB>";
  let collectedMs = Number.NEGATIVE_INFINITY;
  let isLogged = false;
  const check = () => {
    if (isFull() && clock.monotonicMs() - collectedMs >= COLLECT_EVERY_MS) {
      // `heap.bytes` may predate a purge, because V8 collects only when more memory is allocated.
      heap.collect();
      collectedMs = clock.monotonicMs();
      isLogged = false;
    }
    if (!isFull()) return;
    if (!isLogged) logger.error({}, `refusing new jobs and variables, because ${problem()}`);
    isLogged = true;
    throw new SteppeError("refused", problem());
  };
  return {
    ...writer,
    async write(options, call, kind) {
      if (addsToState(kind)) check();
      return await writer.write(options, call, kind);
    },
  };
}

function addsToState(kind: NonNullable<Command["Kind"]>): boolean {
  if (kind.$case === "WriteVariable") return !kind.value.Delete;
  return kind.$case === "RegisterJob" || kind.$case === "DispatchJob";
}

function mebibytes(bytes: number): string {
  return `${Math.round(bytes / 2 ** 20)} MiB`;
}
