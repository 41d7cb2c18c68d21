// How full the heap is, not counting garbage.
import { constants, PerformanceObserver } from "node:perf_hooks";
import { getHeapStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { oldSpaceLimit, outliveFullHeap } from "./heap.ts";

/** Runs a full garbage collection, which blocks the process. */
export function collectGarbage(): void {
  setFlagsFromString("--expose-gc");
  runInNewContext("gc")();
}

export class LiveHeap {
  readonly limitBytes: number = oldSpaceLimit();
  /** In use after the last full garbage collection. */
  bytes = 0;

  /** Observes for as long as the process runs. */
  constructor() {
    outliveFullHeap();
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
