// For tests, here and in test/. Nothing that ships imports this.

export { upload } from "./compaction/compactor.ts";
export { MemoryLog } from "./testing/memory-log.ts";
