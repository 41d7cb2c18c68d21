// How much memory V8 keeps for a process that runs for long.
//
// A V8 startup snapshot would save the third of an agent's start that goes into loading code, but Node cannot serialize
// `node:http` or `node:http2`.
import { setFlagsFromString } from "node:v8";
import { heapLimit } from "./heap-limit.ts";

export { heapLimit };

/** Node has these compiled already, but V8 rejects that code once any of its flags has changed. */
const BUILTINS = [
  "assert",
  "child_process",
  "cluster",
  "crypto",
  "dns/promises",
  "fs/promises",
  "http",
  "http2",
  "https",
  "os",
  "perf_hooks",
  "stream/consumers",
  "stream/promises",
  "stream/web",
  "timers/promises",
  "worker_threads",
  "zlib",
];

/**
 * While code and state are loaded nearly all that is made stays, so a large young generation of V8's heap would
 * only have it copied there first; and it stays large at rest, for a server that does little collects little. Held
 * small until then, it is 40 MB less. To be called before that code is imported.
 *
 * Also makes V8 optimize only very hot functions: most functions that are hot during the start never run again.
 */
export function holdHeap(): void {
  for (const name of BUILTINS) process.getBuiltinModule(name);
  letYoungGenerationGrow(false);
  letCodeOptimize(false);
  // Now rather than later: V8 refuses to cache the code that was loaded before a flag changed.
  outliveFullHeap();
}

/**
 * An incremental collection keeps much of the garbage that is made while it marks, up to about the size of the young
 * generation (32 MiB). V8 aborts if the result exceeds the limit, and the heap guard leaves only a tenth of the limit
 * free. So a heap of at most this size is collected in one pause, which keeps no garbage.
 */
const SMALL_HEAP_BYTES = 512 * 2 ** 20;

/** Keeps V8 from aborting while the heap is nearly full, so that the heap guard can act. */
export function outliveFullHeap(): void {
  // Node 24 would abort after a few collections in a row that leave 80% in use.
  setFlagsFromString("--no-detect-ineffective-gcs-near-heap-limit");
  const { bytes, isOfContainer } = heapLimit();
  if (bytes <= SMALL_HEAP_BYTES) setFlagsFromString("--no-incremental-marking");
  if (isOfContainer) setFlagsFromString(`--heap-growing-percent=${CONTAINER_GROWTH_PERCENT}`);
}

/** As load calls for. */
export function letHeapGrow(): void {
  letYoungGenerationGrow(true);
  if (!heapLimit().isOfContainer) setFlagsFromString(`--heap-growing-percent=${GROWTH_PERCENT}`);
  letCodeOptimize(true);
  // V8's 400 and 500 suit a page. Here all requests share their code, and each new route would postpone it again.
  setFlagsFromString("--invocation-count-for-maglev=100");
  setFlagsFromString("--minimum-invocations-after-ic-update=50");
}

export function letYoungGenerationGrow(may: boolean): void {
  setFlagsFromString(`--semi-space-growth-factor=${may ? 2 : 1}`);
}

/** The fewest calls of a function for which V8 optimizes it. */
const DEFAULT_CALLS = 2;
const STARTING_CALLS = 10_000;

/**
 * Not `--invocation-count-for-maglev`: V8 copies that into each function when it first runs, so all code of the start,
 * with most of what serves requests, would keep the high count.
 */
export function letCodeOptimize(may: boolean): void {
  setFlagsFromString(`--minimum-invocations-before-optimization=${may ? DEFAULT_CALLS : STARTING_CALLS}`);
}

/**
 * A collection of the whole heap takes this thread half a millisecond for each megabyte that lives, whatever there is
 * to collect. Left to itself V8 makes one whenever a large heap has grown by a quarter. When it may double first, as
 * Go's collector lets it (GOGC=100), there are a third as many.
 */
const GROWTH_PERCENT = 100;
/** V8 collects early only near its own limit. Below that, garbage must fit into the share that the heap guard keeps free. */
const CONTAINER_GROWTH_PERCENT = 15;
