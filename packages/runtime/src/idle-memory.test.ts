import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, test } from "vitest";

// V8 only complains on stderr of a flag that it no longer has. Its own reducer is off, or that would pass the test.
test("a process that has started compacts its heap in steps, with flags that V8 knows", async () => {
  const program = `
    import { constants, PerformanceObserver } from "node:perf_hooks";
    import { followLoad } from ${JSON.stringify(import.meta.resolve("./idle-memory.ts"))};
    const objects = (length) => Array.from({ length }, (_, n) => ({ n }));
    globalThis.kept = [objects(200_000)];
    gc();
    // V8 begins only if the old generation has grown since the last full collection.
    kept.push(objects(30_000));
    gc({ type: "minor" });
    followLoad();
    const alive = setInterval(() => undefined, 10);
    new PerformanceObserver((list) => {
      if (list.getEntries().some(({ detail }) => detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR)) clearInterval(alive);
    }).observe({ type: "gc" });`;
  const flags = [
    "--trace-gc",
    "--expose-gc",
    "--no-memory-reducer",
    "--disable-warning=ExperimentalWarning",
    "--input-type=module",
  ];
  const { stdout, stderr } = await promisify(execFile)(process.execPath, [...flags, "-e", program]);
  expect(stdout).toContain("Incremental Mark-Compact (reduce)");
  expect(stderr).toBe("");
});
