import type { Plan } from "../run.ts";
import { testBatch } from "../testing/expect-run.ts";
import type { EpisodeName } from "./episodes.ts";
import { BEGIN_MS, failoverPlanOf, type Scenario } from "./plan.ts";

/** The other regions fail back about 2.5 s after the first drain ends, based on reports from before the second drain. */
function drainedAgain(pauseMs: number): Plan {
  const plan = failoverPlanOf(3, { episode: "drain" });
  const failover = plan.failover as Scenario;
  const region = failover.commands[0]?.region ?? "";
  const commands = [0, 5000, 5000 + pauseMs, 13_000].map(
    (ms, n) => ({ kind: n % 2 === 0 ? "drain" : "undrain", region, atMs: BEGIN_MS + ms }) as const,
  );
  const quick = { ...failover, minHealthyMs: 100, spec: { ...failover.spec, failbackMs: 1000 }, commands };
  return { ...plan, calmMs: BEGIN_MS + 13_000, failover: quick };
}

function allCovered(): Plan {
  const plan = failoverPlanOf(3, { episode: "drain into bad tasks" });
  const failover = plan.failover as Scenario;
  const update = { kind: "bad update", region: "eu", atMs: BEGIN_MS + 25_000 } as const;
  const commands = [...failover.commands, update];
  return { ...plan, failover: { ...failover, movesUnhealthy: true, rollout: "in turn", commands } };
}

// Each of these seeds fails on 0.3.0.
const BAD_UPDATES: readonly [EpisodeName, number][] = [
  ["fault after a partial rollback", 22],
  ["slow restart during a hold", 2],
  ["fault after a rejected canary", 31],
  ["counts that wait for a canary", 43],
  ["rejected canary without failover", 52],
  ["fault after a rollback of all", 11],
  ["scaling during a hold", 3],
  ["drain during a turn", 3],
];

testBatch("failover", [
  ...[1, 3, 22].map((seed) => [`regional failover keeps its promises in seed ${seed}`, failoverPlanOf(seed)] as const),
  ...[2250, 2500].map((ms) => [`a drain ${ms} ms after an undrain keeps the job's total`, drainedAgain(ms)] as const),
  ["regions take turns when all of them are covered", allCovered()],
  ...BAD_UPDATES.map(
    ([episode, seed]) =>
      [`a bad update does no further harm in the episode ${episode}`, failoverPlanOf(seed, { episode })] as const,
  ),
]);
