// Reconciliation of jobs with regional failover, whose count changes without a new version.
// A version is proved once its instances have been healthy in some region.
import type { Job, TaskGroup } from "@steppe/proto";
import {
  type AllocationView,
  groupNameIn,
  groupOf,
  isSingleton,
  type JobView,
  provedVersions,
  renamed,
} from "@steppe/state";
import type { Pass } from "../pass.ts";
import type { Wanted } from "./changes.ts";
import { isCanarying, type JobRollout } from "./rollout.ts";
import { Updates } from "./updates.ts";

export interface GroupFailover {
  /** The part of the wanted count that is this region's own. */
  readonly own: number;
  /** Number of instances to place even while this region's deployment waits for other regions. */
  readonly guaranteed: number;
  /** The older version to place while the current version is not yet accepted here. See `fallbackOf`. */
  readonly fallback: Job | undefined;
  /** An allocation of the fallback version has failed and has not been replaced. */
  readonly isFallbackFailing: boolean;
  /** The rollout spans regions. A region with no instances still takes part, to learn whether the version is stable. */
  readonly regional: boolean;
  isProved(allocation: AllocationView): boolean;
  /** Whether an outdated allocation is left over from a version that was abandoned before it became healthy. */
  isAbandoned(allocation: AllocationView): boolean;
}

export function failoverOf(
  pass: Pass,
  group: TaskGroup,
  rollout: JobRollout,
  allocations: readonly AllocationView[],
  updates: Updates,
): GroupFailover {
  const { job, jobView } = pass;
  const { deploys, status, state } = rollout.of(group);
  const count = pass.countOf(group);
  const own = Math.min(count, group.Count ?? 1);
  const proved = provedVersions(jobView);
  const isProved = ({ Job }: AllocationView) => proved.some(({ Version }) => Version === Job.Version);
  const current = { ...NO_FALLBACK, own, guaranteed: count, regional: rollout.regional, isProved };
  const isAccepted = proved.includes(job) && (status === "done" || (status === "running" && !isCanarying(state)));
  const fallback = deploys && !isAccepted ? fallbackOf(jobView, proved, allocations) : job;
  if (fallback === job) return current;
  const hasLease = isSingleton(pass.view, job);
  const before = fallback && groupOf(fallback, groupNameIn(fallback, { Job: job, TaskGroup: group.Name }));
  if (fallback === undefined || before === undefined) {
    // A new group that replaces none of the fallback version's groups has no instances to take over.
    if (fallback?.TaskGroups.every(({ Name }) => groupOf(job, renamed(Name, fallback.TaskGroups, job.TaskGroups))))
      return { ...current, guaranteed: 0 };
    // With no fallback, only the current version can run. It starts before the region's turn only during a takeover, or
    // in the region that holds a singleton's lease.
    const takesOver = count > own && (pass.view.failovers.get(jobView.key)?.Covers.length ?? 0) > 0;
    const isHeld = isCanarying(state) || (rollout.waits && !takesOver && !hasLease);
    return { ...current, guaranteed: isHeld ? 0 : count };
  }

  // Instances added by a registration wait for the region's turn, unless the rollout has stalled. A draining region
  // does not wait, because it wants only the instances that no other region can run.
  const isDraining = pass.view.failovers.get(jobView.key)?.Covers.some(({ Region }) => Region === job.Region);
  const waitsForTurn = job.Version === jobView.rolloutVersion && !rollout.isStalled && !isDraining;
  const had = jobView.version(job.Version - 1)?.Stop ? 0 : (before.Count ?? 1);
  // A raised count can turn extra instances into the region's own. A later takeover adds to these inherited instances.
  const inherited = allocations.filter((it) => runsSinceBefore(it, job)).length;
  const guaranteed = waitsForTurn ? Math.max(had + count - (group.Count ?? 1), inherited + count - own) : count;
  const isFallbackFailing = allocations.some((it) => it.Job.Version === fallback.Version && isUnreplacedFailure(it));
  const toFallback = new Updates(fallback);
  // While the region's turn is still coming, two kinds of allocation are not reverted to the fallback: a singleton's,
  // and any allocation that is starting well and that the new version would update in place.
  const awaitsTurn = (it: AllocationView) =>
    !rollout.isStalled && (hasLease || (startsWell(it) && updates.of(it) === "in-place"));
  const isAbandoned = (it: AllocationView) =>
    !awaitsTurn(it) && !isProved(it) && !isHealthy(it) && toFallback.of(it) === "destructive";
  return { ...current, guaranteed, fallback, isFallbackFailing, isAbandoned };
}

const NO_FALLBACK = { fallback: undefined, isFallbackFailing: false, isAbandoned: () => false } as const;

/**
 * Chooses the fallback version, in order of preference:
 * 1. the oldest version that runs well in this region, starting from the newest stable version
 * 2. the newest stable version
 * 3. the newest proved version other than the current version
 */
function fallbackOf(
  { job, versions }: JobView,
  proved: readonly Job[],
  allocations: readonly AllocationView[],
): Job | undefined {
  const stable = proved.findLast(({ Stable }) => Stable);
  const wanted = allocations.filter((it) => it.DesiredStatus === "run" && !it.isCanary);
  const runsWell = (version: Job) => {
    const of = wanted.filter((it) => it.Job.Version === version.Version);
    if (version === stable) return of.some((it) => !it.terminal);
    return of.some(isHealthy) && of.every((it) => it.isHealthy !== false);
  };
  const candidates = versions.filter(({ Version }) => Version >= (stable?.Version ?? 0));
  return candidates.find(runsWell) ?? stable ?? proved.findLast((it) => it !== job);
}

function startsWell({ ClientStatus, isHealthy, FailingChecks, TaskForms, RescheduleTracker }: AllocationView): boolean {
  const isFirstRun =
    RescheduleTracker === undefined && Object.values(TaskForms).every(({ Restarts }) => Restarts === 0);
  return isFirstRun && ClientStatus === "running" && isHealthy === undefined && !FailingChecks?.Unhealthy;
}

function runsSinceBefore({ terminal, isCanary, CreateIndex }: AllocationView, version: Job): boolean {
  return !terminal && !isCanary && CreateIndex < version.JobModifyIndex;
}

/** How to place the group's missing instance number `position`, counted from 0. Undefined if the instance must wait. */
export function missingInstance(
  position: number,
  isHeld: boolean,
  { own, guaranteed, fallback, isFallbackFailing }: GroupFailover,
): Pick<Wanted, "version" | "extra"> | undefined {
  if (isHeld && position >= guaranteed) return undefined;
  const extra = position >= own;
  // A running rollout replaces failures of older versions without delay, so falling back again would loop.
  const fallsBack = fallback !== undefined && (isHeld || (extra && !isFallbackFailing));
  return fallsBack ? { extra, version: fallback } : { extra };
}

export function isHealthy({ ClientStatus, DeploymentID, isHealthy }: AllocationView): boolean {
  return ClientStatus === "running" && (isHealthy ?? DeploymentID === "");
}

export function isUnreplacedFailure({ ClientStatus, DesiredStatus, NextAllocation }: AllocationView): boolean {
  return ClientStatus === "failed" && DesiredStatus === "run" && NextAllocation === "";
}
