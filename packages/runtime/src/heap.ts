// How much memory V8 keeps for a process that runs for long.
import { performance } from "node:perf_hooks";
import { setTimeout as sleep } from "node:timers/promises";
import { getHeapStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

/**
 * While code and state are loaded nearly all that is made stays, so a large young generation of V8's heap would
 * only have it copied there first; and it stays large at rest, for a server that does little collects little. Held
 * small until then, it is 40 MB less.
 */
export function holdHeap(): void {
  setFlagsFromString("--semi-space-growth-factor=1");
}

/** As load calls for. */
export function letHeapGrow(): void {
  setFlagsFromString("--semi-space-growth-factor=2");
  setFlagsFromString(`--heap-growing-percent=${GROWTH_PERCENT}`);
}

/**
 * A collection of the whole heap takes this thread half a millisecond for each megabyte that lives, whatever there is
 * to collect. Left to itself V8 makes one whenever a large heap has grown by a quarter. When it may double first, as
 * Go's collector lets it (GOGC=100), there are a third as many.
 */
const GROWTH_PERCENT = 100;

const LOOK_MS = 2000;
const IDLE_UTILIZATION = 0.2;
/** Beyond this the collection would hold requests up, and what it frees matters less. */
const SMALL_HEAP_BYTES = 64 * 2 ** 20;

/**
 * Gives back what loading the code left behind, a third of an empty server's memory, at the first quiet moment. V8 would
 * keep it for as long as the process does little. Only once, since it also drops compiled code that was not used lately.
 */
export async function shrinkHeapWhenIdle(): Promise<void> {
  for (let isIdle = false; !isIdle; ) {
    const before = performance.eventLoopUtilization();
    await sleep(LOOK_MS, undefined, { ref: false });
    if (getHeapStatistics().used_heap_size > SMALL_HEAP_BYTES) return;
    isIdle = performance.eventLoopUtilization(before).utilization < IDLE_UTILIZATION;
  }
  setFlagsFromString("--expose-gc");
  (runInNewContext("gc") as (options: object) => void)({ type: "major", flavor: "last-resort" });
}
