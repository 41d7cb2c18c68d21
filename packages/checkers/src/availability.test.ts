import fc from "fast-check";
import { expect, test } from "vitest";
import { type Attempt, availabilityOf, findOutages, outsideFaults } from "./availability.ts";

const pass = (start: number, latencyMs = 10): Attempt => ({ start, end: start + latencyMs, outcome: "ok" });
const fail = (start: number, latencyMs = 10): Attempt => ({ start, end: start + latencyMs, outcome: "failed" });

test.each<[string, Attempt[], (number | boolean)[][]]>([
  ["no attempts", [], []],
  ["all pass", [pass(0), pass(200, 900)], []],
  ["from the first failure to the next response", [pass(0), fail(200), fail(400), pass(600)], [[200, 610, false]]],
  ["a timeout counts from when it began", [pass(0), fail(200, 2_000), pass(2_200)], [[200, 2_210, false]]],
  ["one attempt hangs while the next passes", [fail(0, 2_000), pass(200)], [[0, 210, false]]],
  ["attempts that waited for a thaw end it at the thaw", [fail(0), pass(200, 800), pass(400, 590)], [[0, 990, false]]],
  ["a hang that passes in the end", [pass(0), pass(200, 4_000), pass(4_200)], [[200, 4_200, false]]],
  ["a late response to an earlier attempt ends nothing", [pass(0, 900), fail(200)], [[200, 9_000, true]]],
  [
    "two, the last still open",
    [fail(0), pass(200), fail(400)],
    [
      [0, 210, false],
      [400, 9_000, true],
    ],
  ],
  ["overlapping ones are one", [fail(0), pass(200, 500), fail(400), pass(800)], [[0, 810, false]]],
])("outages: %s", (_, history, expected) => {
  expect(findOutages(history, 9_000, 1_000).map((it) => [it.startMs, it.endMs, it.isOpen])).toEqual(expected);
});

test("outages never overlap, and cover every failed attempt", () => {
  const attempts = fc.array(fc.record({ ok: fc.boolean(), latencyMs: fc.nat(2_000) }), { maxLength: 30 });
  fc.assert(
    fc.property(attempts, (drawn) => {
      const history = drawn.map((it, n) => (it.ok ? pass : fail)(n * 200, it.latencyMs));
      const outages = findOutages(history, 9_000, 1_000);
      const isCovered = ({ start }: Attempt) => outages.some((it) => it.startMs <= start && start < it.endMs);
      expect(history.filter((it) => it.outcome !== "ok" && !isCovered(it))).toEqual([]);
      expect(outages.filter((it, n) => it.startMs <= (outages[n - 1]?.endMs ?? -1))).toEqual([]);
      expect(outages.some(({ isOpen }) => isOpen)).toBe(history.at(-1)?.outcome === "failed");
    }),
  );
});

test("availability is a share of time, not of attempts", () => {
  expect(availabilityOf(findOutages([pass(0), pass(100), pass(200), fail(250, 750)], 1_000), 1_000)).toBe(0.25);
});

test("recovery counts only the time in which no fault is in effect", () => {
  const faults = [{ startMs: 0, endMs: 30 }, { startMs: 20, endMs: 50 }, { startMs: 80 }];
  expect(outsideFaults({ startMs: 10, endMs: 100 }, faults)).toEqual([{ startMs: 50, endMs: 80 }]);
});
