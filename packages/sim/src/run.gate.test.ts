import { expect, test } from "vitest";
import { oldServerReturns } from "./mutants/mutants.ts";
import { runSeeds } from "./pool.ts";
import { planOf, run } from "./run.ts";

test("simulator: one seed run twice, does the same to the last event", async () => {
  const plan = planOf(4);
  const first = await run(plan);
  const second = await run(plan);
  expect(first.failures).toEqual([]);
  expect(second.digest).toBe(first.digest);
  expect(second.trace).toEqual(first.trace);
  expect(first.operations).toBeGreaterThan(20);
});

// `npm test` runs the first ten, and `npm run sim` any.
test("simulator: seeds 11 to 50, find nothing wrong", { tags: ["slow"] }, async () => {
  const plans = Array.from({ length: 40 }, (_, n) => planOf(11 + n));
  const reports: string[] = [];
  let operations = 0;
  await runSeeds(plans, 2, (outcome) => {
    operations += outcome.operations;
    if (!outcome.ok) reports.push(outcome.report);
  });
  expect(reports.join("\n\n")).toBe("");
  expect(operations).toBeGreaterThan(20 * plans.length);
});

test.each([40, 100_000])(
  "simulator: regions apart for a minute under writes, a snapshot every %i entries: copies are fresh within a second",
  { tags: ["slow"] },
  async (snapshotEntries) => {
    const plan = planOf(1);
    const regions = ["eu", "us"].map((name) => ({ name, servers: 2, workers: 0, nodes: 3 }));
    const server = { snapshotEntries, numSchedulers: 1, durability: "journal" } as const;
    const { failures, copiesBehindAtMs } = await run({
      ...plan,
      world: { ...plan.world, regions, server },
      calmMs: 75_000,
      faults: [{ kind: "regions-apart", region: "us", way: "both", atMs: 10_000, forMs: 60_000 }],
    });
    expect(failures).toEqual([]);
    expect(copiesBehindAtMs).toHaveLength(2);
    for (const atMs of copiesBehindAtMs) expect(Math.abs(atMs - 70_000)).toBeLessThan(1000);
  },
);

test("simulator: a server that starts after a jump of log time waits for the leader", { tags: ["slow"] }, async () => {
  expect((await run(planOf(1065433718))).failures).toEqual([]);
});

test("simulator: an old server that returns during an upgrade stops, and nothing is lost", async () => {
  const { failures, trace } = await run(oldServerReturns(1));
  expect(failures).toEqual([]);
  expect(trace.join("\n")).toMatch(/eu-server1 cannot go on: .* unknown/);
});
