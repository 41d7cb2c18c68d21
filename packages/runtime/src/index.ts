export { createClock } from "./clock.ts";
export { createFiles } from "./files.ts";
export { collectGarbage, LiveHeap } from "./live-heap.ts";
export { createRandom } from "./random.ts";
