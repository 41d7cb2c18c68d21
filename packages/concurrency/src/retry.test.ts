import { expect, test, vi } from "vitest";
import { backoffMs, retry } from "./retry.ts";

const down = new Error("down");

function setUp() {
  const stop = new AbortController();
  const clock = { after: vi.fn(async (_ms: number) => {}) };
  const attempt = vi.fn((): Promise<string> => Promise.reject(down));
  const onError = vi.fn((_error: unknown, failures: number) => 10 + failures);
  return { stop, clock, attempt, onError, run: () => retry(clock, stop.signal, attempt, onError) };
}

test("retry waits as long as onError says, until an attempt succeeds", async () => {
  const { clock, attempt, run } = setUp();
  attempt.mockRejectedValueOnce(down).mockRejectedValueOnce(down).mockResolvedValue("up");
  expect(await run()).toBe("up");
  expect(clock.after.mock.calls.map(([ms]) => ms)).toEqual([10, 11]);
});

test("retry gives up when onError throws", async () => {
  const { onError, run } = setUp();
  onError.mockImplementation((error) => {
    throw error;
  });
  await expect(run()).rejects.toBe(down);
});

test("retry does not report the failure of an aborted attempt", async () => {
  const { stop, onError, run } = setUp();
  const result = run();
  stop.abort();
  expect(await result).toBeUndefined();
  expect(onError).not.toHaveBeenCalled();
});

test("retry makes no attempt after an abort", async () => {
  const { stop, clock, attempt, run } = setUp();
  clock.after.mockImplementation(() => Promise.reject(stop.abort()));
  expect([await run(), await run()]).toEqual([undefined, undefined]);
  expect(attempt).toHaveBeenCalledOnce();
});

test.each([
  [0, 0, 50],
  [2, 0.5, 300],
  [5_000, 0.5, 750],
])("backoff after %d failures with a draw of %d is %d ms", (failures, draw, ms) => {
  expect(backoffMs({ baseMs: 100, maxMs: 1_000 }, failures, { fraction: () => draw })).toBe(ms);
});
