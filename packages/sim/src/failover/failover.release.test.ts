import { test } from "vitest";
import { expectNoFailure } from "../testing/expect-run.ts";
import { EPISODE_NAMES } from "./episodes.ts";
import { failoverPlanOf } from "./plan.ts";

// One seed for each episode. `npm run sim -- --failover` runs any seed.
test.each(EPISODE_NAMES.map((_, n) => 100 + n))("simulator: regional failover keeps its promises in seed %i", (seed) =>
  expectNoFailure(failoverPlanOf(seed)),
);
