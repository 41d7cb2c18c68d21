import { expect, test } from "vitest";
import { sumUsage, UsageMeter } from "./usage.ts";

const SECOND = 1e9;
const used = (userSeconds: number, systemSeconds = 0) => ({ memoryBytes: 5, userSeconds, systemSeconds });

test("CPU usage is measured since the last reading or the task's start, in percent and in MHz", () => {
  const meter = new UsageMeter(2000);
  const read = (it: ReturnType<typeof used>, startedS: number, nowS: number) =>
    meter.read("t", it, startedS * SECOND, nowS * SECOND).ResourceUsage.CpuStats;
  expect(read(used(1, 1), 100, 110)).toMatchObject({ UserMode: 10, SystemMode: 10, Percent: 20, TotalTicks: 400 });
  expect(read(used(4, 1), 100, 112)).toMatchObject({ UserMode: 150, SystemMode: 0, Percent: 150, TotalTicks: 3000 });
  // After a task restart, the measurement starts over.
  expect(read(used(1), 113, 115)).toMatchObject({ Percent: 50 });
});

test("an allocation's usage is the sum over its running tasks", () => {
  const meter = new UsageMeter(1000);
  const both = [meter.read("a", used(1), 0, SECOND), meter.read("b", undefined, 0, SECOND)];
  expect(sumUsage(both)).toMatchObject({ MemoryStats: { RSS: 5 }, CpuStats: { Percent: 100, TotalTicks: 1000 } });
});
