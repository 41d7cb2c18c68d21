import fc from "fast-check";
import { expect, test } from "vitest";
import {
  type Attempt,
  availabilityOf,
  findOutages,
  latencies,
  longestGap,
  outsideFaults,
  percentile,
} from "./availability.ts";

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
    "the second of two outages is still open",
    [fail(0), pass(200), fail(400)],
    [
      [0, 210, false],
      [400, 9_000, true],
    ],
  ],
  ["overlapping outages are merged", [fail(0), pass(200, 500), fail(400), pass(800)], [[0, 810, false]]],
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

/** Whole milliseconds, so that brute force can visit each of them. No two attempts start together. */
const END_MS = 60;
const histories = fc
  .uniqueArray(fc.tuple(fc.nat(40), fc.integer({ min: 1, max: 15 }), fc.boolean()), { selector: ([start]) => start })
  .map((drawn) => drawn.map(([start, latencyMs, isOk]) => (isOk ? pass : fail)(start, latencyMs)));
const MILLISECONDS = [...Array(END_MS).keys()];

test("the availability of any history in any order agrees with a count of each millisecond", () => {
  fc.assert(
    fc.property(histories, fc.nat(20), (history, latencyMaxMs) => {
      const successes = history.filter(({ outcome }) => outcome === "ok");
      const bad = history.filter((it) => it.outcome !== "ok" || Number(it.end) - it.start > latencyMaxMs);
      const isDown = (ms: number) =>
        bad.some(({ start }) => start <= ms && !successes.some((it) => it.start >= start && Number(it.end) <= ms));
      const outages = findOutages(history, END_MS, latencyMaxMs);
      const down = MILLISECONDS.filter(isDown);
      expect(MILLISECONDS.filter((ms) => outages.some((it) => it.startMs <= ms && ms < it.endMs))).toEqual(down);
      expect(availabilityOf(outages, END_MS)).toBeCloseTo(1 - down.length / END_MS);
    }),
  );
});

test("the longest gap of any history agrees with a count of each millisecond", () => {
  fc.assert(
    fc.property(histories, fc.nat(END_MS), (history, fromMs) => {
      let [gap, most] = [0, 0];
      for (const ms of MILLISECONDS.slice(fromMs)) {
        gap = history.some(({ outcome, end }) => outcome === "ok" && end === ms) ? 1 : gap + 1;
        most = Math.max(most, gap);
      }
      expect(longestGap(history, fromMs, END_MS)).toBe(most);
    }),
  );
});

test.each([
  [[], 1_000],
  [[1_200, 1_900], 700],
  [[500, 1_999, 2_500], 999],
])("the longest gap from 1,000 to 2,000 with acknowledgements at %j is %i", (ends, expected) => {
  const history = ends.map((end) => pass(0, end));
  expect(longestGap(history, 1_000, 2_000)).toBe(expected);
});

test("latencies cover only the successes that started in the period", () => {
  expect(latencies([pass(9, 1), pass(10, 2), fail(11, 3), pass(19, 4), pass(20, 5)], 10, 20)).toEqual([2, 4]);
});

test("a percentile is the smallest value that the given share of values does not exceed", () => {
  const hundred = Array.from({ length: 100 }, (_, n) => n + 1);
  expect([percentile([], 0.99), percentile([3, 1, 2], 0.5), percentile(hundred, 0.99)]).toEqual([undefined, 2, 99]);
});
