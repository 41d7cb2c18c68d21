// How full the heap is, not counting garbage.
import { constants, PerformanceObserver } from "node:perf_hooks";
import { getHeapStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { oldSpaceLimit } from "./heap.ts";

/** Runs a full garbage collection, which blocks the process. */
export function collectGarbage(): void {
  setFlagsFromString("--expose-gc");
  runInNewContext("gc")();
}

/**
 * An incremental collection keeps much of the garbage that is made while it marks, up to about the size of the young
 * generation (32 MiB). V8 aborts if the result exceeds the limit, and the heap guard leaves only a tenth of the limit
 * free. So a heap of at most this size is collected in one pause, which keeps no garbage.
 */
const SMALL_HEAP_BYTES = 512 * 2 ** 20;

export class LiveHeap {
  readonly limitBytes: number = oldSpaceLimit();
  /** In use after the last full garbage collection. */
  bytes = 0;

  /** Observes for as long as the process runs. */
  constructor() {
    // Node 24 would abort after a few collections in a row that leave 80% in use, before the heap guard acts.
    setFlagsFromString("--no-detect-ineffective-gcs-near-heap-limit");
    if (this.limitBytes <= SMALL_HEAP_BYTES) setFlagsFromString("--no-incremental-marking");
    new PerformanceObserver((list) => {
      const kinds = list.getEntries().map((entry) => (entry as { detail?: { kind: number } }).detail?.kind);
      if (kinds.includes(constants.NODE_PERFORMANCE_GC_MAJOR)) this.#measure();
    }).observe({ type: "gc" });
  }

  /** In use now, including garbage. */
  usedBytes(): number {
    return getHeapStatistics().used_heap_size;
  }

  collect(): void {
    collectGarbage();
    this.#measure();
  }

  #measure(): void {
    this.bytes = this.usedBytes();
  }
}
