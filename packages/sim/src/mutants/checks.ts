// Every failover and singleton check must be the first to catch some mutant, here or in list.ts.
import type { EpisodeName } from "../failover/episodes.ts";
import { failoverPlanOf } from "../failover/plan.ts";
import type { EpisodeName as SingletonEpisode } from "../singleton/episodes.ts";
import { singletonPlanOf } from "../singleton/plan.ts";
import { awaitNewestVersion, ignoreMaxParallel, restoreNoCounts, rollBackAtOnce, shrinkWhenAlone } from "./failover.ts";
import type { Mutant } from "./mutant.ts";
import { registerTwice, rememberLookups, reportProgressAs, restartForSettings } from "./regions.ts";
import {
  beginWithLast,
  dropEpoch,
  expireLateBy,
  forgetLaunches,
  ignorePause,
  neverHandOver,
  neverSucceed,
  showLeaseAs,
  stopForAnyLoss,
} from "./singleton.ts";

const claimProof = reportProgressAs({ Proved: true });

const FAILOVER: readonly [check: string, bug: string, Mutant["parts"], EpisodeName][] = [
  ["alone", "a region without a majority stops an instance", { planJob: shrinkWhenAlone }, "isolate"],
  ["spread", "a rollout ignores max_parallel", { planJob: ignoreMaxParallel }, "stopped bad update"],
  ["spread", "a drain passes the turn on", { serve: reportProgressAs({ Placed: false }) }, "drain during a turn"],
  ["stable", "regions claim a proof", { serve: claimProof }, "stopped bad update"],
  ["traffic", "lookups are cached for ever", { serve: rememberLookups }, "no nodes"],
  ["version", "a registration makes two versions", { serve: registerTwice }, "crash"],
  ["restart", "a failover setting restarts tasks", { serve: restartForSettings }, "changed setting"],
  ["rollback", "regions roll back at once", { planJob: rollBackAtOnce }, "fault after a rollback of all"],
  ["stop", "a partial rollback lowers the total", { planJob: restoreNoCounts }, "fault after a partial rollback"],
  ["same end", "failback awaits the newest version", { planJob: awaitNewestVersion }, "fault after a rejected canary"],
];

const SINGLETON: readonly [check: string, bug: string, Mutant["parts"], SingletonEpisode, runsMs?: number][] = [
  ["epoch", "tasks get no epoch", { allocationLease: dropEpoch }, "handover"],
  ["one launch", "voters forget reserved times", { serve: forgetLaunches }, "handover", 500],
  ["missed launch", "the status hides missed launches", { serve: showLeaseAs({ Missed: [] }) }, "crash", 500],
  ["status", "a held lease is shown as free", { serve: showLeaseAs({ Status: "free" }) }, "handover"],
  ["first holder", "the last region goes first", { planJob: beginWithLast }, "handover"],
  ["stable", "regions claim a proof", { serve: claimProof }, "handover during a bad update"],
  ["settled", "no region takes a free lease", { planJob: neverSucceed }, "local stop"],
  [
    "same end",
    "a successor awaits the newest version",
    { planJob: awaitNewestVersion },
    "loss after an unplaceable update",
  ],
  ["stays", "the loss of one voter stops the job", { planJob: stopForAnyLoss }, "isolated successor"],
  ["fails over", "votes expire late", { leaseRules: expireLateBy(7000) }, "crash"],
  ["moves", "votes expire late", { leaseRules: expireLateBy(25_000) }, "dead agents"],
  ["tries again and moves", "a holder keeps a job that no node starts", { planJob: neverHandOver }, "deaf nodes"],
  ["hands over", "a drained holder keeps the job", { planJob: neverHandOver }, "drain"],
  ["gives up", "an unhealthy holder keeps the job", { planJob: neverHandOver }, "tasks crash in the holder"],
  ["waits", "a paused job gets a successor", { planJob: ignorePause }, "loss of a paused holder"],
];

export const OF_CHECKS: readonly [string, Mutant][] = [
  ...FAILOVER.map(([check, bug, parts, episode]): [string, Mutant] => [
    `${bug} (failover: ${check})`,
    { parts, caughtBy: [check], plan: (seed) => failoverPlanOf(seed, { episode }) },
  ]),
  ...SINGLETON.map(([check, bug, parts, episode, runsMs]): [string, Mutant] => [
    `${bug} (singleton: ${check})`,
    { parts, caughtBy: [check], plan: (seed) => singletonPlanOf(seed, { episode, settings: { runsMs } }) },
  ]),
];
