// Preloaded into the processes under test by `heap.ts`. Each connection to the process's socket collects all garbage,
// and is answered with the bytes that are left.
import { createServer } from "node:net";
import { join } from "node:path";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { isMainThread } from "node:worker_threads";

if (isMainThread) {
  createServer(async (socket) => {
    socket.on("error", () => {});
    setFlagsFromString("--expose-gc");
    const collect = runInNewContext("gc");
    // Buffers are freed in the background, after the collection that found them dead.
    await collect({ execution: "async", type: "major" });
    await collect({ execution: "async", type: "major" });
    const { heapUsed, arrayBuffers } = process.memoryUsage();
    socket.end(String(heapUsed + arrayBuffers));
  })
    .listen(join(process.env.STEPPE_HEAP_PROBES, `${process.pid}.sock`))
    .on("error", () => {})
    .unref();
}
