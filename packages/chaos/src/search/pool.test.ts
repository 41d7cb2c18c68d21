import { expect, onTestFinished, test, vi } from "vitest";
import { Pool, type Slot } from "./pool.ts";

/** A pool in which one trial is testing. `reasons` collects what disturbs that trial. */
async function poolWithTrial() {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const idle = { cores: 2, busyMs: () => 0, freeBytes: () => Infinity, threadTimes: () => ({ runMs: 0, waitMs: 0 }) };
  const pool = new Pool({ ...idle, now: () => Date.now() }, 2);
  const start = async (fields: Partial<Slot>, onTurn = () => {}) => {
    const slot = pool.acquire({ rank: 0, signal: new AbortController().signal, onTurn });
    vi.advanceTimersByTime(100);
    Object.assign((await slot) ?? {}, fields);
  };
  const reasons: string[] = [];
  await start({ phase: "testing", onDisturbance: (it) => reasons.push(it) });
  return { start, reasons };
}

test.each<[number, Slot["phase"], boolean]>([
  [500, "testing", false],
  [1_500, "testing", true],
  [1_500, "ending", false],
  [5_000, "ending", true],
])("a stall of %d ms while another trial is %s disturbs a trial: %s", async (stallMs, phase, isDisturbed) => {
  const { start, reasons } = await poolWithTrial();
  await start({ phase });

  vi.setSystemTime(Date.now() + stallMs);
  vi.advanceTimersByTime(100);

  expect(reasons).toEqual(isDisturbed ? [expect.stringContaining("a stall of")] : []);
});

test("a stall while the pool admits another trial disturbs a trial", async () => {
  const { start, reasons } = await poolWithTrial();

  await start({}, () => vi.setSystemTime(Date.now() + 1_500));

  expect(reasons).toEqual([expect.stringContaining("a stall of")]);
});
