// For tests, here and in test/. Nothing that ships imports this.

export type { Bus } from "./bus.ts";
export { SUBJECTS } from "./bus.ts";
export { upload } from "./compaction/compactor.ts";
export { HeartbeatCollector } from "./heartbeats/collector.ts";
export { watchHeartbeats } from "./heartbeats/liveness.ts";
export { patienceMs, ttlFor } from "./heartbeats/timing.ts";
export type { AppliedEntry, Propose } from "./region-log.ts";
export { LocalStore, openLocalStore } from "./replica/local-store.ts";
export { cutLog, FIRST, FOLLOW } from "./testing/local-stores.ts";
export { MemoryLog } from "./testing/memory-log.ts";
