import { expect, test } from "vitest";
import { planOf, type RunResult, run } from "../run.ts";
import type { Fault } from "./faults.ts";

const BEGIN_MS = 6000;

/** Runs three servers under the usual clients and checks. */
async function runSlowed(
  journals: readonly string[],
  hasSlowStore: boolean,
  ms: number,
  forMs: number,
  hasOutsideNats = false,
): Promise<RunResult> {
  const when = { atMs: BEGIN_MS, forMs };
  const faults = journals.map(
    (it): Fault => ({ kind: "slow-disk", machine: `eu-${it}`, leastMs: ms, byMs: ms, ...when }),
  );
  if (hasSlowStore) faults.push({ kind: "bad-log", region: "eu", syncMs: ms, ...when });
  const { world } = planOf(1);
  const regions = [{ name: "eu", servers: 3, workers: 0, nodes: 3 }];
  const server = { ...world.server, durability: "journal" } as const;
  const result = await run({
    seed: 1,
    world: { ...world, regions, server, hasOutsideNats },
    calmMs: BEGIN_MS + forMs,
    faults,
  });
  expect(result.failures).toEqual([]);
  return result;
}

test.each([700, 2000])("simulator: the leader does not flap while all syncs take %i ms", async (ms) => {
  const forMs = 120_000;
  const { reached, leaderlessMs } = await runSlowed(["server0", "server1", "server2"], true, ms, forMs);
  // The lease that is held when the disks slow down is too short, and so may be the first one after it.
  expect(reached["new term"] ?? 0).toBeLessThanOrEqual(2);
  expect(leaderlessMs).toBeLessThan(forMs / 3);
});

// Nothing reports this slowdown, so the copies of its first seconds must drain before a lease can be claimed.
test.each([
  [700, 20_000],
  [2000, 80_000],
])("simulator: resent entries do not swamp an outside NATS whose syncs take %i ms", async (ms, leaderlessMostMs) => {
  const { reached, leaderlessMs } = await runSlowed([], true, ms, 120_000, true);
  expect(reached["new term"] ?? 0).toBeLessThanOrEqual(2);
  expect(leaderlessMs).toBeLessThan(leaderlessMostMs);
});

test("simulator: a leader whose journal alone is slow hands over, once", async () => {
  const { reached, leaderlessMs } = await runSlowed(["leader"], false, 200, 15_000);
  expect(reached["new term"]).toBe(1);
  expect(leaderlessMs).toBeLessThan(1000);
});
