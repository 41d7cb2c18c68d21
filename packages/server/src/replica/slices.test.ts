import type { Clock } from "@steppe/model";
import { expect, test } from "vitest";
import { inSlices } from "./slices.ts";

test("work in steps of 4 ms yields to the event loop after every third step, and returns its result", async () => {
  let nowMs = 0;
  const turns: number[] = [];
  const clock: Partial<Clock> = {
    monotonicMs: () => nowMs,
    afterTurn: (work) => {
      turns.push(nowMs);
      queueMicrotask(work);
    },
  };
  function* work(): Generator<undefined, string> {
    for (let i = 0; i < 7; i++) {
      nowMs += 4;
      yield;
    }
    return "done";
  }
  expect(await inSlices(work(), clock as Clock)).toBe("done");
  expect(turns).toEqual([12, 24]);
});
