// Entry point of the read-replica process. It limits heap growth first, and only then imports the real code.
import { saveCodeCache } from "@steppe/runtime/code-cache";
import { holdHeap, letHeapGrow } from "@steppe/runtime/heap";

holdHeap();
void import("./read-replicas-main.ts").then(() => {
  saveCodeCache();
  letHeapGrow();
});
