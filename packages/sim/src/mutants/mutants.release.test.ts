import { afterAll, expect, test } from "vitest";
import { onThreads, SeedThread } from "../pool.ts";
import { planOf } from "../run.ts";
import { testMutants } from "../testing/test-mutants.ts";
import { MUTANTS, NO_DEDUPLICATION } from "./list.ts";
import { firstSeeds } from "./rates.ts";

const player = new SeedThread();
afterAll(() => player.close());
testMutants(player, [...MUTANTS.keys()]);

// Unlike the recorded rate, this counts every check: a doubled report or plan shows only in what follows from it.
test("simulator: without deduplication, at least half of 20 random seeds fail", async () => {
  let failed = 0;
  await onThreads(firstSeeds(20), 1, async (seed, thread) => {
    const { failures } = await thread.run({ plan: planOf(seed), mutant: NO_DEDUPLICATION });
    if (failures.length > 0) failed += 1;
  });
  expect(failed).toBeGreaterThanOrEqual(10);
});
