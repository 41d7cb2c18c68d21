// How a run without jobs reports on the writes to Steppe's own state.
import { expect, onTestFinished, test, vi } from "vitest";
import { renderJunit } from "../report/junit.ts";
import { renderPage } from "../report/page.ts";
import { ledgerWith } from "../report/testing/results.ts";
import { describeResult } from "../report/text.ts";
import type { WriteSummary } from "../schema/result.ts";
import type { Scenario } from "../schema/scenario.ts";
import { FakeCluster } from "./testing/fake-cluster.ts";

const PROBED: Scenario = { probes: [{ run: () => true }] };
const UNPROBED: Scenario = { steps: ["crash eu"] };
const FAILING: Scenario = { checks: [{ atMs: 0, run: () => false }] };

test.each<[string, Scenario, Partial<WriteSummary>, string[], string]>([
  ["a pass", PROBED, {}, [], "Passed: 1 of 1 expectations held."],
  ["a pass with no write", PROBED, { acknowledged: 0 }, [], "Passed: 1 of 1 expectations held."],
  ["a violation of the service", FAILING, {}, [], "Failed: 1 of 1 expectations violated."],
  ["a lost write", PROBED, { lost: 1 }, ["VIOLATED"], "Failed: 1 of 2 expectations violated."],
  ["a lost write beside a violation", FAILING, { lost: 1 }, ["VIOLATED"], "Failed: 2 of 2 expectations violated."],
  ["a pass with no other evidence", UNPROBED, {}, ["held", "held"], "Passed: 3 of 3 expectations held."],
  ["no evidence at all", UNPROBED, { acknowledged: 0 }, ["unchecked", "unchecked", "Could", "could"], "Could not run"],
])("Steppe's own writes are shown only if decisive: %s", async (_, scenario, counts, firstWords, verdict) => {
  const [cluster, progress] = [new FakeCluster(), [] as string[]];
  cluster.ledger.check = async () => ledgerWith(counts) as never;
  const result = await cluster.run(scenario, { onProgress: (it) => progress.push(it) });

  const lines = [...progress, ...describeResult(result).split("\n")].filter((it) => it.includes("Steppe's own state"));
  expect(lines.map((it) => it.split(" ", 1)[0])).toEqual(firstWords);
  expect(describeResult(result)).toContain(verdict);
  expect(result.expectations.filter(({ name }) => name.endsWith("writes to Steppe's own state"))).toHaveLength(2);
  expect(renderJunit(result)).toContain("no doubled writes");
  expect(renderPage(result).includes("no lost writes")).toBe(firstWords.length > 0);
});

test("the note on unchecked writes is only in the JSON", async () => {
  const cluster = new FakeCluster();
  // The run would otherwise wait 20 s for the writes.
  cluster.ledger.check = async () => {
    const later = performance.now() + 60_000;
    vi.spyOn(performance, "now").mockReturnValue(later);
    onTestFinished(() => void vi.restoreAllMocks());
    return ledgerWith({ unchecked: 1 }) as never;
  };
  const result = await cluster.run(PROBED);
  expect(result.notes.join()).toContain("could not be checked");
  expect(describeResult(result)).not.toContain("own state");
});
