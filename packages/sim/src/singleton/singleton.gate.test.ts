import { testBatch } from "../testing/expect-run.ts";
import type { EpisodeName } from "./episodes.ts";
import { singletonPlanOf } from "./plan.ts";

const KINDS: readonly [string, EpisodeName, runsMs: number | undefined][] = [
  ["service", "handover", undefined],
  ["periodic job", "crash", 3000],
  ["periodic job", "deaf nodes", 9000],
];

testBatch("singleton", [
  ...KINDS.map(
    ([kind, episode, runsMs]) =>
      [
        `a singleton ${kind} keeps its promises in the episode ${episode}`,
        singletonPlanOf(1, { episode, settings: { runsMs } }),
      ] as const,
  ),
  // The old holder's own vote is applied 40 s late, so its lease does not seem to have expired.
  ...[3, 6].map(
    (seed) =>
      [
        `a wiped voter does not revive an old epoch in seed ${seed}`,
        singletonPlanOf(seed, { episode: "old holder meets a wiped voter" }),
      ] as const,
  ),
  [
    "a singleton has a successor after an update with a misspelt constraint",
    singletonPlanOf(4, { episode: "loss after an unplaceable update" }),
  ],
  // These seeds draw lost responses and slow disks.
  ...[3, 4].map((seed) => [`a singleton keeps its promises in seed ${seed}`, singletonPlanOf(seed)] as const),
]);
