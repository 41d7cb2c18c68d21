import { createStepClock } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { watchCutOff } from "./cut-off.ts";

test("the cut-off signal aborts with no-quorum while the log is silent, and is renewed afterwards", async () => {
  const clock = createStepClock();
  const log = { silence: 0, silenceMs: () => log.silence };
  const stopping = new AbortController();
  const cutOff = watchCutOff({ log, clock }, stopping.signal);
  const before = cutOff.signal();
  cutOff.refuse();
  log.silence = 3_001;
  expect(() => cutOff.refuse()).toThrow("No cluster leader");
  expect(before.aborted).toBe(false);
  await clock.advance(500);
  expect(before.reason).toMatchObject({ code: "no-quorum" });
  expect(cutOff.signal().aborted).toBe(true);
  log.silence = 0;
  expect(cutOff.signal().aborted).toBe(false);
  stopping.abort();
});

test.each([
  { next: "hears the log again", silence: 0, isEnded: false },
  { next: "still hears nothing", silence: 9_000, isEnded: true },
])("a process that has stood still ends no wait at its first look, and then $next", async ({ silence, isEnded }) => {
  const steps = createStepClock();
  let stoodMs = 0;
  const clock = { ...steps, monotonicMs: () => steps.monotonicMs() + stoodMs };
  const log = { silence: 0, silenceMs: () => log.silence };
  const stopping = new AbortController();
  const waiting = watchCutOff({ log, clock }, stopping.signal).signal();
  [stoodMs, log.silence] = [4_000, 4_000];
  await steps.advance(500);
  expect(waiting.aborted).toBe(false);
  [stoodMs, log.silence] = [8_000, silence];
  await steps.advance(500);
  expect(waiting.aborted).toBe(isEnded);
  stopping.abort();
});
