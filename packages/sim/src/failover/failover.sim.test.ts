import { expect, test } from "vitest";
import { run } from "../run.ts";
import { failoverPlanOf } from "./plan.ts";

/** `npm run sim -- --failover` runs more. In the last, a region returns while another one drains. */
const SEEDS = [1, 2, 5, 8, 9, 10, 20_261_318];

test.each(SEEDS)("simulator: regional failover keeps its promises in seed %i", { timeout: 300_000 }, async (seed) => {
  const { failures } = await run(failoverPlanOf(seed));
  expect(failures).toEqual([]);
});
