import type { Operation } from "@steppe/checkers";
import { expect, test } from "vitest";
import { effortOf, notesOnEffort } from "./effort.ts";

const CRASH = { text: "crash eu", startMs: 0, stoppedMs: 25 };
const operation = (start: number, end: number, outcome: Operation["outcome"] = "ok"): Operation => ({
  client: "c",
  key: "k",
  call: {},
  start,
  end,
  outcome,
});
const run = (model: string, acknowledged: number, inFlight: number) => ({
  faults: [CRASH],
  workloads: [
    {
      name: "w",
      model,
      clients: [],
      effort: { operations: acknowledged, acknowledged, overlapping: acknowledged, inFlight: [inFlight] },
    },
  ],
});

test("only acknowledged operations count as overlapping, but all count as in flight", () => {
  const operations = [
    operation(5, 6),
    operation(0, 10),
    operation(2, 3),
    operation(20, 30),
    operation(21, 40, "unknown"),
  ];
  expect(effortOf(operations, [CRASH])).toEqual({ operations: 5, acknowledged: 4, overlapping: 3, inFlight: [2] });
});

test.for([
  [run("set", 10, 1), "10 acknowledged operations"],
  [run("list-append", 700, 1), "700 committed transactions overlapped"],
  [run("register", 700, 0), "no operation was in flight"],
] as const)("a pass on little evidence gets a note with the gap and the remedy: %#", ([weak, gap]) => {
  expect(notesOnEffort([weak])).toEqual([expect.stringMatching(`${gap}.*long-lived`)]);
});

test("effort is summed over the trials of a search", () => {
  expect(notesOnEffort([run("list-append", 700, 0), run("list-append", 700, 1)])).toEqual([]);
});
