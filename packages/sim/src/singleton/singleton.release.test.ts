import { testBatch } from "../testing/expect-run.ts";
import { EPISODE_NAMES } from "./episodes.ts";
import { singletonPlanOf } from "./plan.ts";

// One seed for each episode. `npm run sim -- --singleton` runs any seed.
testBatch(
  "singleton",
  EPISODE_NAMES.map((_, n) => [`a singleton keeps its promises in seed ${100 + n}`, singletonPlanOf(100 + n)]),
);
