import type { Span, TraceStep } from "@steppe/api-client";
import { expect, test } from "vitest";
import { layOut, rowsOf } from "./waterfall.ts";

function span(Depth: number, Name: string, StartTime: number, Duration: number, more: Partial<Span> = {}): Span {
  return { Depth, Name, StartTime, Duration, ParentID: "p", Waiting: "", Error: "", ...more } as Span;
}

const startsOf = (steps: readonly TraceStep[]): number[] => steps.flatMap((it) => [it.start, ...startsOf(it.children)]);

/** A forwarded write, whose second server's clock is off by `offset`. The log takes its times from that clock. */
const forwarded = (offset: number) => [
  span(0, "jobs.register", 1000, 20),
  span(1, "forward", 1002, 16),
  span(2, "jobs.register", 1003 + offset, 12),
  span(3, "commit", 1005 + offset, 8),
  span(4, "evaluation", 1006 + offset, 40),
  span(5, "schedule", 1030, 5),
];

test("steps on clocks that agree keep their times", () => {
  const { roots, length, clockNotes } = layOut(forwarded(0));
  expect([startsOf(roots), length, clockNotes]).toEqual([[0, 2, 3, 5, 6, 30], 46, []]);
});

test.for([
  { offset: 90_000, starts: [0, 2, 6, 8, 9, 30], length: 49 },
  { offset: -90_000, starts: [0, 2, 2, 4, 5, 30], length: 45 },
])("a clock that is off by $offset moves only the steps that it timed", ({ offset, ...expected }) => {
  const { roots, length } = layOut(forwarded(offset));
  expect({ starts: startsOf(roots), length }).toMatchObject(expected);
});

test("only the process whose clock is off is named, in the words of `steppe trace`", () => {
  const spans = forwarded(90e9).map((it, n) => ({ ...it, Process: n < 2 || n > 4 ? "a" : "b" }));
  expect(layOut(spans).clockNotes).toEqual(["The clock of b disagrees with others, so its bars are moved."]);
});

test("a later evaluation that placed nothing is shown on request, or on its own page", () => {
  const spans = [span(0, "evaluation", 0, 5), span(1, "evaluation", 10, 5), span(2, "plan", 12, 3)];
  const layouts = [layOut(spans), layOut(spans, true), layOut(spans, false, spans[1])];
  expect(layouts.map(({ roots, hidden }) => `${rowsOf(roots, new Map()).length} ${hidden}`)).toEqual([
    "1 2",
    "3 0",
    "3 0",
  ]);
});

test("a call that still waits does not bound its steps", () => {
  const { roots } = layOut([span(0, "forward", 0, 10, { Waiting: "eu" }), span(1, "jobs.register", 8, 5)]);
  expect(startsOf(roots)).toEqual([0, 8]);
});

test("a write may arrive after the call that forwarded it has failed", () => {
  const { roots } = layOut([span(0, "forward", 0, 10, { Error: "timeout" }), span(1, "jobs.register", 50, 5)]);
  expect(startsOf(roots)).toEqual([0, 50]);
});

test("of 1,000 allocations, the current, failed, waiting and last ones are shown, in their order", () => {
  const special = new Map<number, Partial<Span>>([
    [500, { Error: "failed" }],
    [600, { Waiting: "its start" }],
  ]);
  const allocations = Array.from({ length: 1000 }, (_, n) => [
    span(1, "allocation", 10, n, { ID: String(n) }),
    span(2, "task", 10, 1, special.get(n)),
  ]);
  const { roots } = layOut([span(0, "evaluation", 0, 10), span(1, "plan", 5, 5), ...allocations.flat()]);
  const shown = (limits: [string, number][]) => {
    const rows = rowsOf(roots, new Map(limits), allocations[3]?.[0]);
    return [
      rows.flatMap((it) => ("span" in it && it.span.Name === "allocation" ? Number(it.span.ID) : [])),
      rows.at(-1),
    ];
  };
  const fold = { key: "p allocation", name: "allocation", depth: 1 };
  expect(shown([])).toEqual([
    [3, 500, 600, 993, 994, 995, 996, 997, 998, 999],
    { ...fold, count: 990, failed: 0, waiting: 0 },
  ]);
  expect(shown([[fold.key, 1]])).toEqual([[3], { ...fold, count: 999, failed: 1, waiting: 1 }]);
});
