import { expect, onTestFinished, test, vi } from "vitest";
import { createClock } from "./clock.ts";

const DAY_MS = 86_400_000;

/** Never yields to real timers: a loop that another test file left running would set its next timer on the fake clock. */
async function advance(ms: number): Promise<void> {
  vi.advanceTimersByTime(ms);
  await Promise.resolve();
}

test("a wait longer than setTimeout allows ends on time, and can be aborted late", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const [ended, aborted, stop] = [vi.fn(), vi.fn(), new AbortController()];
  void createClock()
    .after(60 * DAY_MS)
    .then(ended);
  void createClock()
    .after(90 * DAY_MS, stop.signal)
    .catch(aborted);
  await advance(60 * DAY_MS - 1);
  expect(ended).not.toHaveBeenCalled();
  stop.abort();
  await advance(1);
  expect(ended).toHaveBeenCalledOnce();
  expect(aborted).toHaveBeenCalledOnce();
  expect(vi.getTimerCount()).toBe(0);
});
