// Keeps an agent small while it has little to do, and lets it take what it needs under load.
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { performance } from "node:perf_hooks";
import { getHeapStatistics, setFlagsFromString } from "node:v8";
import { letCodeOptimize, letHeapGrow, letYoungGenerationGrow } from "./heap.ts";
import { libcFunctions } from "./libc.ts";
import { garbageCollector } from "./live-heap.ts";

const LOOK_MS = 250;
/** Of the event loop's time. Heartbeats, leases and probes take far less. */
const BUSY_SHARE = 0.25;
/** An agent is in use after this many HTTP requests, or busy looks in a row. One such look may be a collection. */
const IN_USE = { requests: 20, looks: 3 };
const REQUEST_BEGINS = "http.server.request.start";
/** By how much the process must have changed in size for malloc to be trimmed again. */
const TRIM_BYTES = 2 ** 20;
/** In a larger heap, the garbage of the start is a small share, and not worth a collection. */
const SMALL_HEAP_BYTES = 64 * 2 ** 20;

/** Ends `holdHeap`, as far as load calls for it. Lasts for as long as the process runs. */
export function followLoad(): void {
  letHeapGrow();
  letYoungGenerationGrow(false);
  // Optimizing the loops of an idle agent would take megabytes, and save no time that anybody waits for.
  letCodeOptimize(false);
  afterRequests(IN_USE.requests, () => letCodeOptimize(true));
  const trim = mallocTrimmer();
  let [last, busyLooks] = [performance.eventLoopUtilization(), 0];
  setInterval(() => {
    const now = performance.eventLoopUtilization();
    const isBusy = performance.eventLoopUtilization(now, last).utilization > BUSY_SHARE;
    // V8 doubles the young generation whenever as much as it holds has survived, however long that has taken.
    if (isBusy !== busyLooks > 0) letYoungGenerationGrow(isBusy);
    [last, busyLooks] = [now, isBusy ? busyLooks + 1 : 0];
    if (busyLooks === IN_USE.looks) letCodeOptimize(true);
    if (!isBusy) trim();
  }, LOOK_MS).unref();
  if (getHeapStatistics().used_heap_size < SMALL_HEAP_BYTES) startCompaction();
}

function afterRequests(count: number, action: () => void): void {
  let left = count;
  subscribe(REQUEST_BEGINS, function counted() {
    if (--left > 0) return;
    unsubscribe(REQUEST_BEGINS, counted);
    action();
  });
}

/** glibc keeps what each thread has freed, such as the megabytes in which V8's compilers and collector have worked. */
function mallocTrimmer(): () => void {
  const libc = libcFunctions({ malloc_trim: { return: "i32", arguments: ["u64"] } });
  let trimmedBytes = 0;
  return () => {
    if (libc === undefined || Math.abs(residentBytes() - trimmedBytes) < TRIM_BYTES) return;
    libc.malloc_trim(0n);
    trimmedBytes = residentBytes();
  };
}

/** 0 while the process is out of descriptors, since it takes one to read /proc. */
function residentBytes(): number {
  try {
    return process.memoryUsage.rss();
  } catch {
    return 0;
  }
}

/**
 * V8 compacts the heap of an idle process, but not in its first half minute, and a full collection on demand would block
 * requests. After a minor one, though, V8 decides whether to begin an incremental one. The first flag makes it begin, and
 * the second makes it compact.
 */
function startCompaction(): void {
  const collect = garbageCollector();
  setFlagsFromString("--incremental-marking-hard-trigger=1 --memory-saver-mode");
  collect({ type: "minor" });
  setFlagsFromString("--incremental-marking-hard-trigger=0 --no-memory-saver-mode");
}
