import { spawnSync } from "node:child_process";
import { expect, test } from "vitest";

/** Fills 85% of the heap, as the heap guard allows, and then makes garbage as the serialization of a list does. */
const NEARLY_FULL = `
  import { setImmediate as nextTurn } from "node:timers/promises";
  import { LiveHeap } from ${JSON.stringify(import.meta.resolve("./live-heap.ts"))};
  const heap = new LiveHeap();
  const fullBytes = 0.85 * heap.limitBytes;
  const state = [];
  while (heap.bytes < fullBytes) {
    for (let n = 0; n < 20_000; n++) state.push({ n, pair: [n, n], inner: { n } });
    if (heap.usedBytes() > fullBytes) heap.collect();
  }
  const response = {};
  let peakBytes = 0;
  for (let turn = 0; turn < 200; turn++) {
    response.rows = [];
    for (let n = 0; n < 10_000; n++) response.rows.push({ ...state[n], name: "row " + n });
    await nextTurn();
    peakBytes = Math.max(peakBytes, heap.bytes);
  }
  console.log(peakBytes / heap.limitBytes);
`;

test("garbage does not end a process whose small heap is nearly full", () => {
  // A burst of allocations grows the young generation to this size.
  const flags = ["--max-old-space-size=128", "--min-semi-space-size=32", "--input-type=module"];
  const { status, stdout, stderr } = spawnSync(process.execPath, flags, { input: NEARLY_FULL, encoding: "utf8" });
  expect(status, stderr).toBe(0);
  expect(Number(stdout)).toBeGreaterThan(0.85);
});
