import { createStepClock } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { Accepts } from "./accepts.ts";

/** Accepts one connection in each of `count` turns of `turnMs`. Returns the turns at whose end waiting work ran. */
function turnsWithWork(count: number, turnMs: number): number[] {
  const due: (() => void)[] = [];
  let turn = 1;
  const clock = {
    ...createStepClock(),
    monotonicMs: () => turn * turnMs,
    afterTurn: (work: () => void) => due.push(work),
  };
  const accepts = new Accepts(clock);
  const ran = new Set<number>();
  for (; turn <= count + 2; turn++) {
    if (turn <= count) accepts.accepted();
    accepts.after(() => ran.add(turn));
    for (const work of due.splice(0)) work();
  }
  return [...ran];
}

test("work waits until a turn accepts no connection", () => {
  expect(turnsWithWork(100, 0.1)).toEqual([101, 102]);
});

test("connections that never stop do not starve the work", () => {
  expect(turnsWithWork(300, 1)).toEqual([128, 256, 301, 302]);
  expect(turnsWithWork(12, 100)).toEqual([6, 11, 13, 14]);
});
