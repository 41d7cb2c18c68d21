import fc from "fast-check";
import { expect, test } from "vitest";
import type { ProbeSample } from "../schema/result.ts";
import { availabilityOf, findOutages, outsideFaults } from "./outages.ts";

const pass = (atMs: number, latencyMs = 10): ProbeSample => ({ atMs, latencyMs, ok: true });
const fail = (atMs: number, latencyMs = 10): ProbeSample => ({ atMs, latencyMs, ok: false, detail: `at ${atMs}` });

test.each<[string, ProbeSample[], (number | boolean)[][]]>([
  ["no samples", [], []],
  ["all pass", [pass(0), pass(200, 900)], []],
  ["from the first failure to the next answer", [pass(0), fail(200), fail(400), pass(600)], [[200, 610, false]]],
  ["a timeout counts from when it began", [pass(0), fail(200, 2_000), pass(2_200)], [[200, 2_210, false]]],
  ["one attempt hangs while the next passes", [fail(0, 2_000), pass(200)], [[0, 210, false]]],
  ["attempts that waited for a thaw end it at the thaw", [fail(0), pass(200, 800), pass(400, 590)], [[0, 990, false]]],
  ["a hang that passes in the end", [pass(0), pass(200, 4_000), pass(4_200)], [[200, 4_200, false]]],
  ["a late answer to an earlier attempt ends nothing", [pass(0, 900), fail(200)], [[200, 9_000, true]]],
  [
    "two, the last still open",
    [fail(0), pass(200), fail(400)],
    [
      [0, 210, false],
      [400, 9_000, true],
    ],
  ],
  ["overlapping ones are one", [fail(0), pass(200, 500), fail(400), pass(800)], [[0, 810, false]]],
])("outages: %s", (_, samples, expected) => {
  expect(findOutages(samples, 9_000, 1_000).map((it) => [it.startMs, it.endMs, it.isOpen])).toEqual(expected);
});

test("outages never overlap, and cover every failed attempt", () => {
  const attempts = fc.array(fc.record({ ok: fc.boolean(), latencyMs: fc.nat(2_000) }), { maxLength: 30 });
  fc.assert(
    fc.property(attempts, (drawn) => {
      const samples = drawn.map((it, n) => ({ ...it, atMs: n * 200 }));
      const outages = findOutages(samples, 9_000, 1_000);
      const isCovered = ({ atMs }: ProbeSample) => outages.some((it) => it.startMs <= atMs && atMs < it.endMs);
      expect(samples.filter((it) => !it.ok && !isCovered(it))).toEqual([]);
      expect(outages.filter((it, n) => it.startMs <= (outages[n - 1]?.endMs ?? -1))).toEqual([]);
      expect(outages.some(({ isOpen }) => isOpen)).toBe(samples.at(-1)?.ok === false);
    }),
  );
});

test("availability is a share of time, not of attempts", () => {
  expect(availabilityOf(findOutages([pass(0), pass(100), pass(200), fail(250, 750)], 1_000), 1_000)).toBe(0.25);
});

test("recovery counts only the time in which no fault is in effect", () => {
  const faults = [
    { text: "a", startMs: 0, endMs: 30 },
    { text: "b", startMs: 20, endMs: 50 },
    { text: "c", startMs: 80 },
  ];
  expect(outsideFaults({ startMs: 10, endMs: 100 }, faults)).toEqual([{ startMs: 50, endMs: 80 }]);
});
