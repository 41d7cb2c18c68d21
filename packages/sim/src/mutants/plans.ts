// Plans of simulator runs (regions and faults) that bring out the mutants: deliberate bugs that the checks must catch.
import type { EpisodeName } from "../failover/episodes.ts";
import { failoverPlanOf } from "../failover/plan.ts";
import type { Fault } from "../faults/faults.ts";
import { type Plan, planOf } from "../run.ts";
import type { EpisodeName as SingletonEpisode } from "../singleton/episodes.ts";
import { singletonPlanOf } from "../singleton/plan.ts";

/** Three servers. Three times, the current leader is cut off from the log for two lease durations. */
export function leadersCutOff(seed: number): Plan {
  const plan = planOf(seed);
  const way = (["out", "both", "in"] as const)[seed % 3] ?? "both";
  const cut = { kind: "cut-from-nats", machine: "eu-leader", way, forMs: 6000 } as const;
  return {
    ...plan,
    calmMs: 30_000,
    world: { ...plan.world, regions: [{ name: "eu", servers: 3, workers: 0, nodes: 3 }] },
    faults: [5000, 14_000, 22_500].map((atMs) => ({ ...cut, atMs })),
  };
}

/** Three servers, of which one's clock is three hours ahead for two seconds. */
export function fastClock(seed: number): Plan {
  const plan = planOf(seed);
  return {
    ...plan,
    calmMs: 10_000,
    world: { ...plan.world, regions: [{ name: "eu", servers: 3, workers: 0, nodes: 3 }] },
    faults: [{ kind: "wrong-clock", machine: `eu-server${seed % 3}`, ms: 3 * 3_600_000, atMs: 6000, forMs: 2000 }],
  };
}

/** Two servers that keep the log's entries on their own disks, under the given faults. */
function withJournals(faults: readonly Fault[]): (seed: number) => Plan {
  return (seed) => {
    const plan = planOf(seed);
    const world = {
      ...plan.world,
      regions: [{ name: "eu", servers: 2, workers: 0, nodes: 3 }],
      server: { ...plan.world.server, durability: "journal" as const },
    };
    return { ...plan, calmMs: 20_000, world, faults };
  };
}

const tailLost: Fault = { kind: "log-loss", region: "eu", how: "tail", share: 0.3, atMs: 10_000, forMs: 500 };
/** The servers lose power while the log loses its tail, as in a power failure of the whole site. */
export const powerLost = withJournals([{ kind: "blackout", region: "eu", atMs: 10_050, forMs: 2000 }, tailLost]);
export const logLost = withJournals([tailLost]);
/** One server is lagging when the log has to be rebuilt. */
export const lostToOneBehind = withJournals([
  { kind: "cut-from-nats", machine: "eu-server1", way: "both", atMs: 8000, forMs: 3000 },
  { ...tailLost, share: 0.6 },
]);

/** One server is down while the other restarts as the current release and raises the log version. It then returns. */
export const oldServerReturns = withJournals([
  { kind: "crash", machine: "eu-server1", atMs: 3000, forMs: 13_000 },
  { kind: "upgrade", machine: "eu-server0", atMs: 4000, forMs: 500 },
  { kind: "upgrade", machine: "eu-server1", atMs: 19_500, forMs: 400 },
]);

/** Three servers. One server's NATS node is partitioned while that node leads the log. */
export function leadingNodeCutOff(seed: number, hasOutsideNats = false): Plan {
  const plan = planOf(seed);
  const cut = { kind: "nats-node-cut-off", machine: "eu-server0", as: "leader", electionMs: 5000 } as const;
  return {
    ...plan,
    calmMs: 24_000,
    world: { ...plan.world, hasOutsideNats, regions: [{ name: "eu", servers: 3, workers: 0, nodes: 3 }] },
    faults: [{ ...cut, atMs: 6000, forMs: 11_000 }],
  };
}

/**
 * Partitions the leading node of a NATS cluster that the servers do not run themselves. That node keeps getting delayed
 * responses from its followers until after the election.
 */
export function lateAnswers(seed: number): Plan {
  return leadingNodeCutOff(seed, true);
}

/**
 * Partitions the leading NATS node three times. The other servers start each election as soon as their read leases,
 * their promises to start none, have expired.
 */
export function earlyElections(seed: number): Plan {
  const cut = { kind: "nats-node-cut-off", as: "leader", isEarly: true, electionMs: 100, forMs: 3000 } as const;
  const faults = [0, 1, 2].map((n) => ({ ...cut, machine: `eu-server${n}`, atMs: 6000 + 6000 * n }));
  return { ...leadingNodeCutOff(seed), faults };
}

/** Slow workers on three servers compete for two small nodes. */
export function racingWorkers(seed: number): Plan {
  const plan = planOf(seed);
  const regions = [{ name: "eu", servers: 3, workers: 0, nodes: 2 }];
  const slow = { kind: "slow", byMs: 120, atMs: 1000, forMs: 25_000 } as const;
  const faults = [0, 1, 2].map((n) => ({ ...slow, machine: `eu-server${n}` }));
  return { ...plan, calmMs: 26_000, world: { ...plan.world, regions, nodeCpu: 1500 }, faults };
}

/** A server without a disk starts again once the log has a snapshot. */
export function startedFromSnapshot(seed: number): Plan {
  const plan = withJournals([{ kind: "crash", machine: "eu-server0", atMs: 15_000, forMs: 1000 }])(seed);
  return { ...plan, world: { ...plan.world, server: { snapshotEntries: 40, numSchedulers: 1, durability: "log" } } };
}

export const failoverEpisode =
  (episode: EpisodeName) =>
  (seed: number): Plan =>
    failoverPlanOf(seed, { episode });

/** A service whose tasks ignore their kill signal. */
export const stubborn =
  (episode: SingletonEpisode) =>
  (seed: number): Plan =>
    singletonPlanOf(seed, { episode, settings: { runsMs: undefined, exitsMs: undefined, killTimeoutMs: 30_000 } });
