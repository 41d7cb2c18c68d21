// The read-replica process. Its code is imported only once the heap is held small.
import { flushCompileCache } from "node:module";
import { holdHeap, letHeapGrow } from "@steppe/runtime/heap";

holdHeap();
await import("./read-replicas-main.ts");
// Node writes the cache at exit, and this process is killed.
flushCompileCache();
letHeapGrow();
