// All mutants, by a name that says what is wrong. `rates.jsonl` records how often the checks catch each.
import type { EpisodeName } from "../failover/episodes.ts";
import { failoverPlanOf } from "../failover/plan.ts";
import { planOf } from "../run.ts";
import {
  believeAnyClock,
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
import { OF_CHECKS } from "./checks.ts";
import { slowLease } from "./clock.ts";
import { boast, neverSync, overlookLoss } from "./disks.ts";
import { drainAtOnce, failBackAtOnce, needNoMajority, neverFailBack, takeOverNothing } from "./failover.ts";
import { believeAnyNode, blankRecords, forgetEvaluations, ignoreReadLeases, renameRetries } from "./log.ts";
import type { Mutant } from "./mutant.ts";
import {
  earlyElections,
  failoverEpisode,
  fastClock,
  lateAnswers,
  leadersCutOff,
  leadingNodeCutOff,
  logLost,
  lostToOneBehind,
  powerLost,
  racingWorkers,
  startedFromSnapshot,
  stubborn,
} from "./plans.ts";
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

export const NO_DEDUPLICATION = "a retry is applied as a new request";

/** Bugs against the promises in docs/architecture.md, the lease, garbage collection, failover and singletons. */
export const IN_GATE: readonly [string, Mutant][] = [
  [NO_DEDUPLICATION, { parts: { apply: skipDeduplication }, caughtBy: ["exactly once", "linearizable"], plan: planOf }],
  ["fencing is ignored", { parts: { apply: ignoreFencing }, caughtBy: ["lease"], plan: leadersCutOff }],
  ["any clock sets the time", { parts: { apply: believeAnyClock }, caughtBy: ["time"], plan: fastClock }],
  ["plans are not checked", { parts: { apply: dropPlanCheck }, caughtBy: ["scheduler"], plan: racingWorkers }],
  [
    "a write is acknowledged before it is appended",
    { parts: { serve: acknowledgeEarly }, caughtBy: ["exactly once", "linearizable", "index"], plan: planOf },
  ],
  ["a consistent read is stale", { parts: { serve: serveStale }, caughtBy: ["linearizable"], plan: planOf }],
  [
    "a leader is trusted without read leases",
    { parts: { log: ignoreReadLeases }, caughtBy: ["linearizable"], plan: earlyElections },
  ],
  ["a wake-up of blocking queries is lost", { parts: { apply: loseWakeUp }, caughtBy: ["blocking"], plan: planOf }],
  [
    "a replica applies other bytes than the log's",
    { parts: { log: blankRecords }, caughtBy: ["digest", "fatal"], plan: planOf },
  ],
  ["a stopped allocation outlives its node", { parts: { apply: keepAbandoned }, caughtBy: ["ends"], plan: planOf }],
  [
    "failover needs no majority",
    { parts: { planJob: needNoMajority }, caughtBy: ["takeover"], plan: failoverEpisode("bad link") },
  ],
  [
    "no region waits for a singleton's lease",
    { parts: { leaseRules: waitForNothing }, caughtBy: ["one holder"], plan: stubborn("isolate") },
  ],
  [
    "a minority grants a lease",
    { parts: { leaseRules: grantByMinority }, caughtBy: ["one holder"], plan: stubborn("isolate") },
  ],
  [
    "a wiped voter counts at once",
    { parts: { leaseRules: countUnconfirmed }, caughtBy: ["one holder"], plan: stubborn("wiped voter") },
  ],
  [
    "a node counts its lease from the response",
    { parts: { allocationLease: countFromResponse }, caughtBy: ["one holder"], plan: stubborn("late grant") },
  ],
  [
    "a node ignores its deadline",
    { parts: { allocationLease: ignoreDeadline }, caughtBy: ["one holder"], plan: stubborn("isolate") },
  ],
];

const OTHERS: readonly [string, Mutant][] = [
  ["a blocked evaluation is forgotten", { parts: { apply: forgetBlocked }, caughtBy: ["settled"], plan: planOf }],
  // `settled` can catch this mutant too: workers that keep polling a former leader get no evaluations.
  [
    "a leader's own clock does not end its lease",
    { parts: { clock: slowLease }, caughtBy: ["lease", "settled"], plan: leadersCutOff },
  ],
  [
    "any NATS node is trusted to know the log's last index",
    { parts: { log: believeAnyNode }, caughtBy: ["linearizable"], plan: leadingNodeCutOff },
  ],
  [
    "the leader of an outside NATS is trusted",
    { parts: { log: ignoreReadLeases }, caughtBy: ["linearizable"], plan: lateAnswers },
  ],
  ["a periodic launch records no tick", { parts: { apply: forgetTick }, caughtBy: ["periodic"], plan: planOf }],
  [
    "an entry is sent again under new request IDs",
    { parts: { log: renameRetries }, caughtBy: ["exactly once", "linearizable"], plan: planOf },
  ],
  [
    "a snapshot leaves a table out",
    { parts: { log: forgetEvaluations }, caughtBy: ["digest", "fatal"], plan: startedFromSnapshot },
  ],
  ["a plan's placements are lost", { parts: { apply: losePlacements }, caughtBy: ["settled"], plan: planOf }],
  [
    "changes are left out of the streams to nodes",
    { parts: { serve: loseAssignments }, caughtBy: ["settled"], plan: planOf },
  ],
  [
    "an allocation that was stopped before it started is not reported",
    { parts: { serve: hideUnstarted }, caughtBy: ["ends"], plan: planOf },
  ],
  ["an index keeps deleted services", { parts: { apply: keepServiceNames }, caughtBy: ["empty"], plan: planOf }],
  [
    "a write is acknowledged before the journal is durable",
    { parts: { files: neverSync }, caughtBy: ["exactly once", "linearizable", "index"], plan: powerLost },
  ],
  [
    "a rebuild does not use the most advanced journal",
    { parts: { bus: boast }, caughtBy: ["exactly once", "linearizable", "rebuild"], plan: lostToOneBehind },
  ],
  [
    "a lost log is not noticed",
    { parts: { log: overlookLoss }, caughtBy: ["digest", "exactly once", "linearizable"], plan: logLost },
  ],
  [
    "a job fails back before the region is healthy",
    {
      parts: { planJob: failBackAtOnce },
      caughtBy: ["failback"],
      plan: failoverEpisode("return without nodes"),
    },
  ],
  [
    "failback never comes",
    { parts: { planJob: neverFailBack }, caughtBy: ["own count"], plan: failoverEpisode("isolate") },
  ],
  [
    "failover starts no instance",
    { parts: { planJob: takeOverNothing }, caughtBy: ["total"], plan: failoverEpisode("crash") },
  ],
  [
    "a region drain stops instances first",
    { parts: { planJob: drainAtOnce }, caughtBy: ["stop"], plan: failoverEpisode("drain") },
  ],
];

const BY_REGIONS: readonly [string, regions: number, check: string, Mutant["parts"], EpisodeName][] = [
  ["reports count running instances as healthy", 3, "stop", { serve: reportRunningAsHealthy }, "drain into bad tasks"],
  ["the status counts running instances as healthy", 4, "status", { serve: showRunningAsHealthy }, "bad tasks"],
  ["rollouts trust only their own link", 5, "rollout", { serve: relayNothing }, "update over a bad link"],
  [
    "a regional job is mistaken for the submitted job",
    3,
    "regional job",
    { serve: takeRegionalForSubmitted },
    "GET and PUT",
  ],
  ["a region keeps a share that it cannot run", 4, "total", { planJob: keepShare }, "loss beside bad tasks"],
  [
    "a version that is healthy nowhere multiplies",
    5,
    "multiply",
    { planJob: multiplyBadVersion },
    "bad update everywhere",
  ],
];

export const MUTANTS: ReadonlyMap<string, Mutant> = new Map([
  ...IN_GATE,
  ...OTHERS,
  ...BY_REGIONS.map(([name, regions, check, parts, episode]): [string, Mutant] => [
    name,
    { parts, caughtBy: [check], plan: (seed) => failoverPlanOf(seed, { episode, regions }) },
  ]),
  ...OF_CHECKS,
]);
