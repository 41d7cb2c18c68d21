import { expect, test } from "vitest";
import { expectNoFailure } from "../testing/expect-run.ts";
import type { EpisodeName } from "./episodes.ts";
import { BEGIN_MS, failoverPlanOf } from "./plan.ts";

test("simulator: regional failover keeps its promises in seed 1", () => expectNoFailure(failoverPlanOf(1)));

// The other regions fail back about 2.5 s after the first drain ends, based on reports from before the second drain.
test.each([2250, 2500])("simulator: a drain %i ms after an undrain keeps the job's total", async (pauseMs) => {
  const { failover, ...plan } = failoverPlanOf(3, { episode: "drain" });
  if (failover === undefined) return expect.unreachable();
  const region = failover.commands[0]?.region ?? "";
  const commands = [0, 5000, 5000 + pauseMs, 13_000].map(
    (ms, n) => ({ kind: n % 2 === 0 ? "drain" : "undrain", region, atMs: BEGIN_MS + ms }) as const,
  );
  const quick = { ...failover, minHealthyMs: 100, spec: { ...failover.spec, failbackMs: 1000 }, commands };
  await expectNoFailure({ ...plan, calmMs: BEGIN_MS + 13_000, failover: quick });
});

test("simulator: regions take turns when all of them are covered", async () => {
  const { failover, ...plan } = failoverPlanOf(3, { episode: "drain into bad tasks" });
  if (failover === undefined) return expect.unreachable();
  const update = { kind: "bad update", region: "eu", atMs: BEGIN_MS + 25_000 } as const;
  const commands = [...failover.commands, update];
  await expectNoFailure({ ...plan, failover: { ...failover, movesUnhealthy: true, rollout: "in turn", commands } });
});

// Each of these seeds fails on 0.3.0.
test.each<[EpisodeName, number]>([
  ["fault after a partial rollback", 22],
  ["slow restart during a hold", 2],
  ["fault after a rejected canary", 31],
  ["counts that wait for a canary", 43],
  ["rejected canary without failover", 52],
  ["fault after a rollback of all", 11],
  ["scaling during a hold", 3],
  ["drain during a turn", 3],
])("simulator: a bad update does no further harm in the episode %s", (episode, seed) =>
  expectNoFailure(failoverPlanOf(seed, { episode })),
);
