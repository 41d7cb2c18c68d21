import { test } from "vitest";
import { expectNoFailure } from "../testing/expect-run.ts";
import type { EpisodeName } from "./episodes.ts";
import { singletonPlanOf } from "./plan.ts";

test.each<[string, EpisodeName, number | undefined]>([
  ["service", "handover", undefined],
  ["periodic job", "crash", 3000],
  ["periodic job", "deaf nodes", 9000],
])("simulator: a singleton %s keeps its promises in the episode %s", (_, episode, runsMs) =>
  expectNoFailure(singletonPlanOf(1, { episode, settings: { runsMs } })),
);

// The old holder's own vote is applied 40 s late, so its lease does not seem to have expired.
test.each([3, 6])("simulator: a wiped voter does not revive an old epoch in seed %i", (seed) =>
  expectNoFailure(singletonPlanOf(seed, { episode: "old holder meets a wiped voter" })),
);

test("simulator: a singleton has a successor after an update with a misspelt constraint", () =>
  expectNoFailure(singletonPlanOf(4, { episode: "loss after an unplaceable update" })));
