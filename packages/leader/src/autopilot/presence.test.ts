import { expect, test } from "vitest";
import { Presence } from "./presence.ts";

test("absence and stability count from before a term, but never across a gap in the observations", () => {
  let nowMs = 0;
  const presence = new Presence({ monotonicMs: () => nowMs });
  const observe = (seconds: number, ...live: string[]) => {
    for (let second = 0; second < seconds; second++) {
      nowMs += 1_000;
      presence.observe(new Set(live));
    }
    return [presence.absentSinceMs("b"), presence.absentSinceMs("never seen"), presence.stableSinceMs];
  };
  expect(observe(5, "a", "b")).toEqual([5_000, 1_000, 1_000]);
  expect(observe(30, "a")).toEqual([5_000, 1_000, 6_000]);
  nowMs += 60_000;
  expect(observe(1, "a")).toEqual([96_000, 96_000, 96_000]);
});
