import { expect, test } from "vitest";
import { earlyElections, lateAnswers, oldServerReturns } from "./mutants/plans.ts";
import { planOf, run } from "./run.ts";
import { expectNoFailure, recordedRuns, testBatch } from "./testing/expect-run.ts";

test("simulator: two runs of one seed have identical events", async () => {
  const plan = planOf(4);
  const first = await run(plan);
  const second = await run(plan);
  expect(first.failures).toEqual([]);
  expect(second.digest).toBe(first.digest);
  expect(second.trace).toEqual(first.trace);
  expect(first.operations).toBeGreaterThan(20);
});

// `npm test` runs seeds 1 to 4.
testBatch(
  "workload",
  Array.from({ length: 20 }, (_, n) => [`seed ${5 + n} passes all checks`, planOf(5 + n)]),
);

const TIME_JUMP = "a server that starts after a jump of log time waits for the leader";

test(`simulator: ${TIME_JUMP}`, () => {
  const recorded = recordedRuns(new URL("regressions.jsonl", import.meta.url)).find(({ name }) => name === TIME_JUMP);
  return recorded === undefined ? expect.unreachable() : expectNoFailure(recorded.plan);
});

test("simulator: an old server that returns during an upgrade stops, and nothing is lost", async () => {
  const { failures, trace } = await run(oldServerReturns(1));
  expect(failures).toEqual([]);
  expect(trace.join("\n")).toMatch(/eu-server1 cannot go on: the region uses log version 19/);
});

test("simulator: under read leases, early elections leave no read stale", () => expectNoFailure(earlyElections(1)));

test("simulator: in an outside NATS, late responses cause no stale read", () => expectNoFailure(lateAnswers(1)));
