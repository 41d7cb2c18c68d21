// Behind those that serve from the first moment on: to load the rest takes a second of a processor.
import { flushCompileCache } from "node:module";
import { holdHeap, letHeapGrow } from "@steppe/runtime/heap";
import { lowerPriority } from "@steppe/runtime/lower-priority";

lowerPriority();
holdHeap();
await import("./read-replicas-main.ts");
// Node writes the cache at exit, and this process is killed.
flushCompileCache();
letHeapGrow();
