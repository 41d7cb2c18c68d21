import type { Clock } from "@steppe/model";
import { createStepClock, settle } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { SyncTimer } from "./sync-timer.ts";

function world() {
  const clock = createStepClock();
  return { clock, timer: new SyncTimer("journal", "/data", clock) };
}

test("a sync counts while it is in progress, and for a while after it has ended", async () => {
  const { clock, timer } = world();
  void timer.time(clock.after(700));
  await clock.advance(500);
  expect([timer.ms, timer.lastMs]).toEqual([500, 0]);
  await clock.advance(2000);
  expect([timer.ms, timer.lastMs]).toEqual([700, 700]);
  await clock.advance(400);
  expect(timer.ms).toBe(0);
});

test("a wait for several syncs is divided among them, and a wait for none does not count", async () => {
  const { clock, timer } = world();
  void timer.time(clock.after(900), () => 3);
  await clock.advance(900);
  void timer.time(clock.after(50), () => 0);
  await clock.advance(100);
  expect(timer.ms).toBe(300);
});

test("a failed sync does not count", async () => {
  const { clock, timer } = world();
  const failed = timer.time(clock.after(300).then(() => Promise.reject(new Error("full")))).catch(String);
  await clock.advance(400);
  expect([await failed, timer.ms]).toEqual(["Error: full", 0]);
});

test("a stall of this process is not blamed on the disk", async () => {
  let nowMs = 0;
  const stalled: Clock = { monotonicMs: () => nowMs, wallNs: () => 0, after: () => new Promise(() => undefined) };
  const timer = new SyncTimer("journal", "/data", stalled);
  void timer.time(Promise.resolve());
  nowMs = 5000;
  await settle();
  expect(timer.ms).toBe(25);
});
