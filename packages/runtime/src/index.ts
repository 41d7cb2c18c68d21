export { createClock } from "./clock.ts";
export { describeSkew, SKEW_MAX_MS, SkewWatch } from "./clock-skew.ts";
export { createFiles } from "./files.ts";
export { followLoad } from "./idle-memory.ts";
export { collectGarbage, LiveHeap } from "./live-heap.ts";
export { createRandom } from "./random.ts";
