// The read-replica process. Its code is imported only once the heap is held small.
import { saveCodeCache } from "@steppe/runtime/code-cache";
import { holdHeap, letHeapGrow } from "@steppe/runtime/heap";

holdHeap();
void import("./read-replicas-main.ts").then(() => {
  saveCodeCache();
  letHeapGrow();
});
