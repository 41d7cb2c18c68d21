/** Deliberate bugs, each in the place of a real part, and the check that is to find it. */
import type { Clock } from "@steppe/model";
import type { EpisodeName } from "../failover/episodes.ts";
import { failoverPlanOf } from "../failover/plan.ts";
import type { Fault } from "../faults/faults.ts";
import type { Life } from "../kernel/life.ts";
import { type Plan, planOf } from "../run.ts";
import type { EpisodeName as SingletonEpisode } from "../singleton/episodes.ts";
import { singletonPlanOf } from "../singleton/plan.ts";
import { type Parts, REAL_PARTS } from "../world/parts.ts";
import {
  dropPlanCheck,
  forgetBlocked,
  forgetTick,
  ignoreFencing,
  keepAbandoned,
  keepServiceNames,
  losePlacements,
  loseWakeUp,
  skipDeduplication,
} from "./apply.ts";
import { boast, neverSync, overlookLoss } from "./disks.ts";
import { drainAtOnce, failBackAtOnce, needNoMajority, neverFailBack, takeOverNothing } from "./failover.ts";
import {
  admitOldVersions,
  believeAnyNode,
  blankRecords,
  forgetEvaluations,
  ignoreReadLeases,
  renameRetries,
} from "./log.ts";
import {
  keepShare,
  multiplyBadVersion,
  relayNothing,
  reportRunningAsHealthy,
  showRunningAsHealthy,
  takeRegionalForSubmitted,
} from "./regions.ts";
import { acknowledgeEarly, hideUnstarted, loseAssignments, serveStale } from "./services.ts";
import { countFromResponse, countUnconfirmed, grantByMinority, ignoreDeadline, waitForNothing } from "./singleton.ts";

export interface Mutant {
  readonly name: string;
  readonly parts: Parts;
  /** Any of these finds it. */
  readonly caughtBy: readonly string[];
  /** What it is tried with, by seed. */
  readonly plan: (seed: number) => Plan;
}

const mutant = (name: string, caughtBy: readonly string[], parts: Partial<Parts>, plan = planOf): Mutant => ({
  name,
  caughtBy,
  parts: { ...REAL_PARTS, ...parts },
  plan,
});

/** Three servers, of which the one that leads is cut off from the log for two leases, three times. */
function leadersCutOff(seed: number): Plan {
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

/** Two servers with journals, and what goes wrong with them. */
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
/** As when a whole site is without power. */
const powerLost = withJournals([{ kind: "blackout", region: "eu", atMs: 10_050, forMs: 2000 }, tailLost]);
const logLost = withJournals([tailLost]);
/** One is behind when all has to be rebuilt. */
const lostToOneBehind = withJournals([
  { kind: "cut-from-nats", machine: "eu-server1", way: "both", atMs: 8000, forMs: 3000 },
  { ...tailLost, share: 0.6 },
]);

/** One is away while the other is upgraded and makes keys, and returns still old. */
export const oldServerReturns = withJournals([
  { kind: "crash", machine: "eu-server1", atMs: 3000, forMs: 13_000 },
  { kind: "upgrade", machine: "eu-server0", from: 1, atMs: 4000, forMs: 500 },
  { kind: "upgrade", machine: "eu-server1", from: 1, atMs: 19_500, forMs: 400 },
]);

/** Three servers; the NATS node of one is cut off while it leads the log. */
function leadingNodeCutOff(seed: number, hasOutsideNats = false): Plan {
  const plan = planOf(seed);
  const cut = { kind: "nats-node-cut-off", machine: "eu-server0", as: "leader", electionMs: 5000 } as const;
  return {
    ...plan,
    calmMs: 24_000,
    world: { ...plan.world, hasOutsideNats, regions: [{ name: "eu", servers: 3, workers: 0, nodes: 3 }] },
    faults: [{ ...cut, atMs: 6000, forMs: 11_000 }],
  };
}

/** The same in an outside NATS, whose leader hears its followers until after they have elected another. */
export function lateAnswers(seed: number): Plan {
  return leadingNodeCutOff(seed, true);
}

/** The same again and again, and each time the other servers start an election as soon as they may. */
export function earlyElections(seed: number): Plan {
  const cut = { kind: "nats-node-cut-off", as: "leader", isEarly: true, electionMs: 100, forMs: 3000 } as const;
  const faults = [0, 1, 2].map((n) => ({ ...cut, machine: `eu-server${n}`, atMs: 6000 + 6000 * n }));
  return { ...leadingNodeCutOff(seed), faults };
}

/** Many workers, far from the log, over little room. */
function racingWorkers(seed: number): Plan {
  const plan = planOf(seed);
  const regions = [{ name: "eu", servers: 3, workers: 0, nodes: 2 }];
  const slow = { kind: "slow", byMs: 120, atMs: 1000, forMs: 25_000 } as const;
  const faults = [0, 1, 2].map((n) => ({ ...slow, machine: `eu-server${n}` }));
  return { ...plan, calmMs: 26_000, world: { ...plan.world, regions, nodeCpu: 1500 }, faults };
}

/** A server without a disk starts again once the log has a snapshot. */
function startedFromSnapshot(seed: number): Plan {
  const plan = withJournals([{ kind: "crash", machine: "eu-server0", atMs: 15_000, forMs: 1000 }])(seed);
  return { ...plan, world: { ...plan.world, server: { snapshotEntries: 40, numSchedulers: 1, durability: "log" } } };
}

/** Some servers take 100 milliseconds for 40, so that their lease seems to last longer than it does. */
function slowLease(real: Clock, life: Life): Clock {
  if (!/server[02]$/.test(life.name)) return real;
  return { ...real, monotonicMs: () => real.monotonicMs() * 0.4 };
}

const only = (episode: EpisodeName) => (seed: number) => failoverPlanOf(seed, { episode });

/** A service whose tasks ignore their kill signal. */
const stubborn = (episode: SingletonEpisode) => (seed: number) =>
  singletonPlanOf(seed, { episode, settings: { runsMs: undefined, exitsMs: undefined, killTimeoutMs: 30_000 } });

function inEachSize(name: string, check: string, parts: Partial<Parts>, episode: EpisodeName): Mutant[] {
  return [3, 4, 5].map((regions) =>
    mutant(`${name} in ${regions} regions`, [check], parts, (seed) => failoverPlanOf(seed, { episode, regions })),
  );
}

/** Begins at the seed that last caught a mutant. Later ones are still tried once a change has moved it. */
function from(first: number, plan = planOf): (seed: number) => Plan {
  return (seed) => plan(first + seed - 1);
}

export const MUTANTS: readonly Mutant[] = [
  mutant(
    "a repeat is taken for a new request",
    ["exactly once", "linearizable"],
    { apply: skipDeduplication },
    from(7),
  ),
  mutant("fencing is ignored", ["lease"], { apply: ignoreFencing }, leadersCutOff),
  mutant("plans are not checked", ["scheduler"], { apply: dropPlanCheck }, racingWorkers),
  mutant("a write is acknowledged before it is appended", ["exactly once", "linearizable", "index"], {
    serve: acknowledgeEarly,
  }),
  mutant("a blocked evaluation is forgotten", ["settled"], { apply: forgetBlocked }, from(3)),
  mutant("a consistent read is stale", ["linearizable"], { serve: serveStale }, from(6)),
  // Workers that go on asking one that leads no more are given nothing.
  mutant("a leader's own clock does not end its lease", ["lease", "settled"], { clock: slowLease }, leadersCutOff),
  mutant(
    "any NATS node is believed where the log ends",
    ["linearizable"],
    { log: believeAnyNode },
    from(6, leadingNodeCutOff),
  ),
  mutant("a leader is trusted without read leases", ["linearizable"], { log: ignoreReadLeases }, earlyElections),
  mutant("the leader of an outside NATS is trusted", ["linearizable"], { log: ignoreReadLeases }, lateAnswers),
  mutant("a periodic launch records no tick", ["periodic"], { apply: forgetTick }),
  mutant("a wake-up of blocking queries is lost", ["blocking"], { apply: loseWakeUp }),
  mutant(
    "an entry is sent again under new request IDs",
    ["exactly once", "linearizable"],
    { log: renameRetries },
    from(17),
  ),
  mutant("a snapshot leaves a table out", ["digest", "fatal"], { log: forgetEvaluations }, startedFromSnapshot),
  mutant("a replica applies other bytes than the log's", ["digest", "fatal"], { log: blankRecords }),
  mutant("a plan's placements are lost", ["settled"], { apply: losePlacements }),
  mutant("changes are left out of the streams to nodes", ["settled"], { serve: loseAssignments }),
  mutant(
    "an allocation that was stopped before it started is not reported",
    ["ends"],
    { serve: hideUnstarted },
    from(2),
  ),
  mutant("a stopped allocation outlives its node", ["ends"], { apply: keepAbandoned }, from(7)),
  mutant("an index keeps what was collected", ["empty"], { apply: keepServiceNames }),
  mutant(
    "a write is acknowledged before the journal is durable",
    ["exactly once", "linearizable", "index"],
    { files: neverSync },
    powerLost,
  ),
  mutant(
    "a rebuild takes a journal that is not the furthest",
    ["exactly once", "linearizable", "rebuild"],
    { bus: boast },
    lostToOneBehind,
  ),
  mutant("an old server reads on past the first key", ["secrets"], { log: admitOldVersions }, oldServerReturns),
  mutant("a lost log is not noticed", ["digest", "exactly once", "linearizable"], { log: overlookLoss }, logLost),
  mutant("failover needs no majority", ["takeover"], { decideFailover: needNoMajority }, only("bad link")),
  mutant(
    "failback comes before health",
    ["failback"],
    { decideFailover: failBackAtOnce },
    only("return without nodes"),
  ),
  mutant("failback never comes", ["own count"], { decideFailover: neverFailBack }, only("isolate")),
  mutant("failover starts no instance", ["total"], { decideFailover: takeOverNothing }, only("crash")),
  mutant("a region drain stops instances first", ["stop"], { decideFailover: drainAtOnce }, only("drain")),
  ...inEachSize(
    "reports count running instances as healthy",
    "stop",
    { serve: reportRunningAsHealthy },
    "drain into bad tasks",
  ),
  ...inEachSize(
    "the status counts running instances as healthy",
    "status",
    { serve: showRunningAsHealthy },
    "bad tasks",
  ),
  ...inEachSize("rollouts trust only their own link", "rollout", { serve: relayNothing }, "update over a bad link"),
  ...inEachSize(
    "a regional job is taken for the submitted one",
    "regional job",
    { serve: takeRegionalForSubmitted },
    "GET and PUT",
  ),
  ...inEachSize("a taker never passes its share on", "total", { decideFailover: keepShare }, "loss beside bad tasks"),
  ...inEachSize(
    "a version that is healthy nowhere multiplies",
    "multiply",
    { decideFailover: multiplyBadVersion },
    "bad update everywhere",
  ),
  mutant(
    "no region waits for a singleton's lease",
    ["one holder"],
    { leaseRules: waitForNothing },
    stubborn("isolate"),
  ),
  mutant("a minority grants a lease", ["one holder"], { leaseRules: grantByMinority }, stubborn("isolate")),
  mutant("a wiped voter counts at once", ["one holder"], { leaseRules: countUnconfirmed }, stubborn("wiped voter")),
  mutant(
    "a node counts its lease from the response",
    ["one holder"],
    { allocationLease: countFromResponse },
    stubborn("late grant"),
  ),
  mutant("a node ignores its deadline", ["one holder"], { allocationLease: ignoreDeadline }, stubborn("isolate")),
];
