import { expect, test } from "vitest";
import { type Plan, run } from "../run.ts";
import { EPISODE_NAMES, type EpisodeName } from "./episodes.ts";
import { singletonPlanOf } from "./plan.ts";

async function expectNoFailure(plan: Plan): Promise<void> {
  expect((await run(plan)).failures).toEqual([]);
}

// `npm run sim -- --singleton` runs any seed.
test.each(EPISODE_NAMES.map((_, n) => 100 + n))(
  "simulator: a singleton keeps its promises in seed %i",
  { tags: ["slow"] },
  (seed) => expectNoFailure(singletonPlanOf(seed)),
);

test.each<[string, EpisodeName, number | undefined]>([
  ["service", "isolate", undefined],
  ["service", "handover", undefined],
  ["periodic job", "crash", 3000],
])("simulator: a singleton %s keeps its promises in the episode %s", (_, episode, runsMs) =>
  expectNoFailure(singletonPlanOf(1, { episode, settings: { runsMs } })),
);

test("simulator: a launch that a node drain stops is reported as missed", { tags: ["slow"] }, () =>
  expectNoFailure(singletonPlanOf(594)),
);

// Its own vote is applied 40 s late, so that its lease does not seem to have lapsed.
test.each([3, 6])("simulator: a wiped voter does not revive an old epoch in seed %i", { tags: ["slow"] }, (seed) =>
  expectNoFailure(singletonPlanOf(seed, { episode: "old holder meets a wiped voter" })),
);
