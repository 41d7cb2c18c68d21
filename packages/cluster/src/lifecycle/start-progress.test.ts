import { expect, onTestFinished, test, vi } from "vitest";
import { StartProgress } from "./start-progress.ts";

const IDLE = { load: 1, cores: 2, freeBytes: 2 ** 32 };

test("a silent step is repeated with what it waits for, until the start ends", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const lines: string[] = [];
  const progress = new StartProgress((line) => lines.push(line));
  const start = async (): Promise<void> => {
    progress.report("Preparing the network");
    await vi.advanceTimersByTimeAsync(10_000);
    progress.waitsFor = () => "us/server-1 reports no leader";
    await vi.advanceTimersByTimeAsync(10_000);
  };

  await progress.during(start, () => ({ ...IDLE, load: lines.length > 1 ? 40 : 1 }));
  await vi.advanceTimersByTimeAsync(60_000);

  expect(lines).toEqual([
    "Preparing the network",
    "Still at this step: Preparing the network",
    "Still waiting: us/server-1 reports no leader. This machine is overloaded: its load average is 40 on 2 cores",
  ]);
});

test.each([
  ["us/server-1 was not ready within 180 s", { load: 40 }, "\nThis machine is overloaded: its load average is 40"],
  ["us/server-1 exited during startup", { freeBytes: 2 ** 20 }, "\nThis machine has only 1 MiB of memory left. Stop"],
  ["us/server-1 was not ready within 180 s", {}, /180 s$/],
  ["port 4646 is in use", { load: 40 }, /in use$/],
])("the error %j on a machine with %j", async (message, machine, expected) => {
  const start = () => Promise.reject(new Error(message));
  await expect(new StartProgress(undefined).during(start, () => ({ ...IDLE, ...machine }))).rejects.toThrow(expected);
});
