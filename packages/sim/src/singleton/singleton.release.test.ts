import { test } from "vitest";
import { expectNoFailure } from "../testing/expect-run.ts";
import { EPISODE_NAMES } from "./episodes.ts";
import { singletonPlanOf } from "./plan.ts";

// One seed for each episode. `npm run sim -- --singleton` runs any seed.
test.each(EPISODE_NAMES.map((_, n) => 100 + n))("simulator: a singleton keeps its promises in seed %i", (seed) =>
  expectNoFailure(singletonPlanOf(seed)),
);
