export type { Workers } from "./workers.ts";
export { startWorkers } from "./workers.ts";
