import { testBatch } from "../testing/expect-run.ts";
import { EPISODE_NAMES } from "./episodes.ts";
import { failoverPlanOf } from "./plan.ts";

// One seed for each episode. `npm run sim -- --failover` runs any seed.
testBatch(
  "failover",
  EPISODE_NAMES.map((_, n) => [`regional failover keeps its promises in seed ${100 + n}`, failoverPlanOf(100 + n)]),
);
