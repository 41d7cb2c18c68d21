// The deliberate bugs that mutants.gate.test.ts leaves out. The checks must find each.
import { test } from "vitest";
import type { EpisodeName } from "../failover/episodes.ts";
import { failoverPlanOf } from "../failover/plan.ts";
import { planOf } from "../run.ts";
import { expectCaught, type Mutant } from "../testing/expect-run.ts";
import { forgetBlocked, forgetTick, keepServiceNames, losePlacements, skipDeduplication } from "./apply.ts";
import { slowLease } from "./clock.ts";
import { boast, neverSync, overlookLoss } from "./disks.ts";
import { drainAtOnce, failBackAtOnce, neverFailBack, takeOverNothing } from "./failover.ts";
import { admitOldVersions, believeAnyNode, forgetEvaluations, ignoreReadLeases, renameRetries } from "./log.ts";
import {
  failoverEpisode,
  lateAnswers,
  leadersCutOff,
  leadingNodeCutOff,
  logLost,
  lostToOneBehind,
  oldServerReturns,
  powerLost,
  retriedWrites,
  startedFromSnapshot,
} from "./plans.ts";
import {
  keepShare,
  multiplyBadVersion,
  relayNothing,
  reportRunningAsHealthy,
  showRunningAsHealthy,
  takeRegionalForSubmitted,
} from "./regions.ts";
import { hideUnstarted, loseAssignments } from "./services.ts";

const MUTANTS: [string, Mutant][] = [
  [
    "a retry is applied as a new request",
    {
      parts: { apply: skipDeduplication },
      caughtBy: ["exactly once", "linearizable"],
      plan: retriedWrites,
      firstSeed: 3,
    },
  ],
  [
    "a blocked evaluation is forgotten",
    { parts: { apply: forgetBlocked }, caughtBy: ["settled"], plan: planOf, firstSeed: 3 },
  ],
  // `settled` can catch this mutant too: workers that keep polling a former leader get no evaluations.
  [
    "a leader's own clock does not end its lease",
    { parts: { clock: slowLease }, caughtBy: ["lease", "settled"], plan: leadersCutOff },
  ],
  [
    "any NATS node is trusted to know the log's last index",
    { parts: { log: believeAnyNode }, caughtBy: ["linearizable"], plan: leadingNodeCutOff, firstSeed: 6 },
  ],
  [
    "the leader of an outside NATS is trusted",
    { parts: { log: ignoreReadLeases }, caughtBy: ["linearizable"], plan: lateAnswers },
  ],
  ["a periodic launch records no tick", { parts: { apply: forgetTick }, caughtBy: ["periodic"], plan: planOf }],
  [
    "an entry is sent again under new request IDs",
    { parts: { log: renameRetries }, caughtBy: ["exactly once", "linearizable"], plan: planOf, firstSeed: 17 },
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
    { parts: { serve: hideUnstarted }, caughtBy: ["ends"], plan: planOf, firstSeed: 2 },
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
    "an old server keeps applying the log after the first root key",
    { parts: { log: admitOldVersions }, caughtBy: ["secrets"], plan: oldServerReturns },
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

test.each(MUTANTS)("simulator: the checks notice that %s", (_, mutant) => expectCaught(mutant));

test.each<[string, number, string, Mutant["parts"], EpisodeName]>([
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
])("simulator: the checks notice that %s, in %i regions", (_, regions, check, parts, episode) =>
  expectCaught({ parts, caughtBy: [check], plan: (seed) => failoverPlanOf(seed, { episode, regions }) }),
);
