import { expect, test } from "vitest";
import { earlyElections, lateAnswers } from "./mutants/plans.ts";
import { runSeeds } from "./pool.ts";
import { planOf, run } from "./run.ts";
import { describeReached, type Reached, unreached } from "./situations.ts";
import { expectNoFailure } from "./testing/expect-run.ts";

// `npm test` runs seeds 1 to 4, the gate 5 to 24, and `npm run sim` any seed.
test("simulator: seeds 25 to 70 pass all checks, and reach every situation", async () => {
  const plans = Array.from({ length: 46 }, (_, n) => planOf(25 + n));
  const runs: Reached[] = [];
  const reports: string[] = [];
  let operations = 0;
  await runSeeds(plans, 1, (outcome) => {
    operations += outcome.operations;
    runs.push(outcome.reached);
    if (outcome.failures.length > 0) reports.push(outcome.report);
  });
  expect(reports.join("\n\n")).toBe("");
  process.stdout.write(`${describeReached("workload", runs)}\n`);
  expect(unreached("workload", runs)).toEqual([]);
  expect(operations).toBeGreaterThan(20 * plans.length);
});

test.each([40, 100_000])(
  "simulator: read replicas catch up within a second of a one-minute partition, with a snapshot every %i entries",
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

test.each([2, 3])("simulator: under read leases, early elections leave no read stale, seed %i", (seed) =>
  expectNoFailure(earlyElections(seed)),
);

test.each([2, 3])("simulator: in an outside NATS, late responses cause no stale read, seed %i", (seed) =>
  expectNoFailure(lateAnswers(seed)),
);
