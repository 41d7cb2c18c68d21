import { expect, test } from "vitest";
import { checkHistory, countWrites, regionFigures } from "./figures.ts";
import type { History } from "./load.ts";

type Operation = History[number];

const FAULT = { region: "us", start: 1_000, healed: 2_000, end: 3_000 };
const WRITE = { op: "register", value: "" } as const;

function operation(call: Operation["call"], start: number, end: number, fields: Partial<Operation> = {}): Operation {
  return { client: "c", region: "us", key: "us/j", call, start, end, outcome: "ok", ...fields };
}

test("regionFigures measures write gaps, task recovery and forwarded requests under a fault", () => {
  const history = [
    operation(WRITE, 900, 910),
    operation(WRITE, 1_000, 1_800),
    operation(WRITE, 2_900, 2_990, { outcome: "unknown" }),
    operation({ op: "schedule" }, 0, 2_500),
    operation({ op: "forward" }, 1_100, 1_400, {
      region: "eu",
      key: "us",
      outcome: "failed",
      error: "No path to region",
    }),
    operation({ op: "count-tasks" }, 890, 900),
    operation({ op: "count-tasks" }, 1_490, 1_500, { outcome: "failed" }),
    operation({ op: "count-tasks" }, 2_090, 2_100),
    operation({ op: "count-tasks" }, 2_690, 2_700, { outcome: "unknown" }),
  ];

  expect(countWrites(history)).toEqual({ ok: 2, failed: 0, unknown: 1 });
  expect(regionFigures(history, "us", FAULT)).toMatchObject({
    isFaulted: true,
    longestGapMs: 1_200,
    longestGapBeforeMs: 90,
    longestSchedulingGapMs: 1_500,
    tasksRecoveredMs: 1_100,
    p99BeforeMs: 10,
    p99DuringMs: 800,
  });
  expect(regionFigures(history, "eu", FAULT)).toMatchObject({
    isFaulted: false,
    tasksRecoveredMs: 0,
    slowestForwardMs: 300,
    forwardErrors: ["No path to region"],
  });
});

test("checkHistory reports lost, doubled and never-written values, and stale reads", () => {
  const history = [
    ...["a", "b"].map((value) => operation({ op: "dispatch", value }, 0, 1)),
    operation({ op: "register", value: "x" }, 10, 11, { result: { applied: true, index: 10 } }),
    operation({ op: "register", value: "y" }, 20, 21, { result: { applied: true, index: 20 } }),
    operation({ op: "read" }, 30, 31, { result: { value: "x", index: 10, stopped: false } }),
  ];

  expect(checkHistory(history.slice(0, -1), ["a", "b"])).toEqual([]);
  expect(checkHistory(history, ["b", "b", "ghost"]).map(({ text }) => text)).toEqual([
    "lost: a",
    "doubled: b",
    "never written: ghost",
    expect.stringMatching(/^us\/j is not linearizable/),
  ]);
});
