import { expect, test } from "vitest";
import { sumUsage, UsageMeter } from "./usage.ts";

const SECOND = 1e9;
const used = (userSeconds: number, systemSeconds = 0) => ({ memoryBytes: 5, userSeconds, systemSeconds });

test("usage: first since the task's start, then since the last reading, as parts of a core and as MHz", () => {
  const meter = new UsageMeter(2000);
  const read = (it: ReturnType<typeof used>, startedS: number, nowS: number) =>
    meter.read("t", it, startedS * SECOND, nowS * SECOND).ResourceUsage.CpuStats;
  expect(read(used(1, 1), 100, 110)).toMatchObject({ UserMode: 10, SystemMode: 10, Percent: 20, TotalTicks: 400 });
  expect(read(used(4, 1), 100, 112)).toMatchObject({ UserMode: 150, SystemMode: 0, Percent: 150, TotalTicks: 3000 });
  // After a task restart, the measurement starts over.
  expect(read(used(1), 113, 115)).toMatchObject({ Percent: 50 });
});

test("usage: that of an allocation is its tasks', and nothing of one that does not run", () => {
  const meter = new UsageMeter(1000);
  const both = [meter.read("a", used(1), 0, SECOND), meter.read("b", undefined, 0, SECOND)];
  expect(sumUsage(both)).toMatchObject({ MemoryStats: { RSS: 5 }, CpuStats: { Percent: 100, TotalTicks: 1000 } });
});
