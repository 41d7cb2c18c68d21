import { createStepClock, settle } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { Alarm } from "./alarm.ts";

/** Whether `wait` has resolved once all pending callbacks have run. */
async function isOver(wait: Promise<void>): Promise<boolean> {
  let over = false;
  void wait.then(() => {
    over = true;
  });
  await settle();
  return over;
}

test("an alarm that is not rung wakes at its timeout", async () => {
  const clock = createStepClock();
  const wait = new Alarm().wait(clock, 100, new AbortController().signal);
  await clock.advance(99);
  expect(await isOver(wait)).toBe(false);
  await clock.advance(1);
  expect(await isOver(wait)).toBe(true);
});

test("each ring, before or during a wait, ends exactly one wait immediately", async () => {
  const clock = createStepClock();
  const alarm = new Alarm();
  const { signal } = new AbortController();
  alarm.ring();
  expect(await isOver(alarm.wait(clock, 100, signal))).toBe(true);
  const wait = alarm.wait(clock, 100, signal);
  expect(await isOver(wait)).toBe(false);
  alarm.ring();
  expect(await isOver(wait)).toBe(true);
});

test("an alarm wakes immediately when its signal aborts", async () => {
  const duty = new AbortController();
  const wait = new Alarm().wait(createStepClock(), 100, duty.signal);
  duty.abort();
  expect(await isOver(wait)).toBe(true);
});

test("an alarm sleeps even for a negative time, and never for more than a minute", async () => {
  const clock = createStepClock();
  const { signal } = new AbortController();
  expect(await isOver(new Alarm().wait(clock, -5, signal))).toBe(false);
  const wait = new Alarm().wait(clock, Number.POSITIVE_INFINITY, signal);
  await clock.advance(60_000);
  expect(await isOver(wait)).toBe(true);
});
