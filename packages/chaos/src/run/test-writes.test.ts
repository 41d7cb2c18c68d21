import { expect, onTestFinished, test, vi } from "vitest";
import { TestWrites } from "./test-writes.ts";
import { FakeCluster } from "./testing/fake-cluster.ts";

test("faults in quick succession share a surge, which outlasts the last of them", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const cluster = new FakeCluster();
  const writes = new TestWrites(cluster);
  writes.start(1_000);
  for (let fault = 0; fault < 2; fault++) {
    writes.startSurge();
    vi.advanceTimersByTime(5_000);
    writes.endSurge();
    vi.advanceTimersByTime(1_000);
    expect(cluster.writers).toBe(2);
  }
  vi.advanceTimersByTime(500);
  expect(cluster.writers).toBe(1);
  await writes.stop();
  expect(cluster.writers).toBe(0);
});

test("a run's writes surge during a fault, and none outlasts the run", async () => {
  const cluster = new FakeCluster();
  const started = vi.spyOn(cluster.ledger, "startWriting");
  let during = 0;
  const run = (): void => {
    during = cluster.writers;
  };

  await cluster.run({ steps: [{ atMs: 0, run }], durationMs: 1 });

  expect(started.mock.calls).toEqual([[{ pauseMs: 1_000 }], []]);
  expect([during, cluster.writers]).toEqual([2, 0]);
});
