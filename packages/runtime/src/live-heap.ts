// How full the heap is, not counting garbage.
import { constants, PerformanceObserver } from "node:perf_hooks";
import { getHeapStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { heapLimit, outliveFullHeap } from "./heap.ts";

/** Runs a full garbage collection, which blocks the process. */
export function collectGarbage(): void {
  garbageCollector()();
}

export function garbageCollector(): NodeJS.GCFunction {
  setFlagsFromString("--expose-gc");
  return runInNewContext("gc");
}

export class LiveHeap {
  readonly limitBytes: number;
  /** What an operator must raise for a higher limit, if not Node's option. */
  readonly limitedBy: string | undefined;
  /** In use after the last full garbage collection. */
  bytes = 0;

  /** Observes for as long as the process runs. `setting` is the one from which this process got its limit. */
  constructor(setting?: string) {
    const { bytes, isOfContainer } = heapLimit();
    this.limitBytes = bytes;
    this.limitedBy = isOfContainer ? "the container's memory limit" : setting;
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
