// Reconciliation of multiregion service jobs. Their count changes without a new version, and their missing instances run
// the group's start version (`startVersionOf`).
import type { Job, TaskGroup } from "@steppe/proto";
import {
  type AllocationView,
  hasFoundNoNode,
  hasRestarted,
  isSingleton,
  provedVersions,
  startVersionOf,
  steadyFrom,
} from "@steppe/state";
import type { Pass } from "../pass.ts";
import type { Wanted } from "./changes.ts";
import { isCanarying, isInstance, type JobRollout } from "./rollout.ts";
import { Updates } from "./updates.ts";

export interface GroupFailover {
  /** The part of the wanted count that is this region's own. */
  readonly own: number;
  /** Number of instances to place even while this region's deployment waits for other regions. */
  readonly guaranteed: number;
  /** The start version, if it is an earlier one. */
  readonly fallback: Job | undefined;
  /** The current version fits no node, so its deployment cannot try it on missing instances either. */
  readonly isUnplaceable: boolean;
  /** An allocation of the fallback version has failed and has not been replaced. */
  readonly isFallbackFailing: boolean;
  /** The rollout spans regions. A region with no instances still takes part, to learn whether the version is stable. */
  readonly regional: boolean;
  /** Whether an allocation is left over from a version that was abandoned before it became healthy. */
  isAbandoned(allocation: AllocationView): boolean;
}

export function failoverOf(
  pass: Pass,
  group: TaskGroup,
  rollout: JobRollout,
  allocations: readonly AllocationView[],
  updates: Updates,
): GroupFailover {
  const { view, job, jobView } = pass;
  const { now } = pass.context;
  const count = pass.countOf(group);
  const own = Math.min(count, group.Count ?? 1);
  const current = { ...NO_FALLBACK, own, regional: rollout.regional };
  const covers = view.failovers.get(jobView.key)?.Covers ?? [];
  const hasLease = isSingleton(view, job);
  const start = startVersionOf(view, jobView, group);
  if (start === undefined) return { ...current, guaranteed: 0 };
  const { version: fallback, group: before } = start;
  if (fallback === job) {
    // A region's only version starts before the region's turn only in a takeover, or under a singleton's lease.
    const takesOver = count > own && covers.length > 0;
    const isHeld = isCanarying(rollout.of(group).state) || (rollout.waits && !takesOver && !hasLease);
    return { ...current, guaranteed: isHeld ? 0 : count };
  }

  // Instances added by a registration wait for the region's turn, unless the rollout has stalled. A draining region
  // does not wait, because it wants only the instances that no other region can run.
  const isDraining = covers.some(({ Region }) => Region === job.Region);
  const waitsForTurn = job.Version === jobView.rolloutVersion && !rollout.isStalled && !isDraining;
  const had = jobView.version(job.Version - 1)?.Stop ? 0 : (before.Count ?? 1);
  // A raised count can turn extra instances into the region's own. A later takeover adds to these inherited instances.
  const inherited = allocations.filter((it) => isInstance(it) && it.CreateIndex < job.JobModifyIndex).length;
  const guaranteed = waitsForTurn ? Math.max(had + count - (group.Count ?? 1), inherited + count - own) : count;
  const isFallbackFailing = allocations.some((it) => it.Job.Version === fallback.Version && isUnreplacedFailure(it));
  const toFallback = new Updates(fallback);
  // While the region's turn is still coming, two kinds of allocation are not reverted to the fallback: a singleton's,
  // and any allocation that is starting well and that the new version would update in place.
  const awaitsTurn = (it: AllocationView) =>
    !rollout.isStalled && (hasLease || (startsWell(it, now) && updates.of(it) === "in-place"));
  const proved = provedVersions(jobView).map(({ Version }) => Version);
  const isSuperseded = (it: AllocationView) =>
    !updates.isCurrent(it) && !awaitsTurn(it) && !proved.includes(it.Job.Version);
  const isRejected = ({ DeploymentID }: AllocationView) =>
    view.deployments.get(DeploymentID)?.deployment.Status === "failed";
  const isAbandoned = (it: AllocationView) => {
    // A deployment's verdict is final, but an allocation that missed its healthy deadline may have run well since.
    const hasRecovered = it.isHealthy === false && (steadyFrom(it, now) ?? Infinity) <= now;
    if (isHealthy(it) || hasRecovered) return false;
    // An in-place update can break nothing but the checks.
    return toFallback.of(it) === "destructive"
      ? isRejected(it) || isSuperseded(it)
      : isRejected(it) && it.FailingChecks?.Unhealthy === true;
  };
  const isUnplaceable = fitsNoNode(pass, rollout, group);
  return { ...current, guaranteed, fallback, isUnplaceable, isFallbackFailing, isAbandoned };
}

const NO_FALLBACK = {
  fallback: undefined,
  isUnplaceable: false,
  isFallbackFailing: false,
  isAbandoned: () => false,
} as const;

export function fitsNoNode(pass: Pass, { active }: JobRollout, group: TaskGroup): boolean {
  return hasFoundNoNode(active, group) || pass.candidates(group).slots.length === 0;
}

function startsWell(allocation: AllocationView, now: number): boolean {
  const isFirstRun = allocation.RescheduleTracker === undefined && !hasRestarted(allocation);
  return isFirstRun && allocation.isHealthy === undefined && steadyFrom(allocation, now) !== undefined;
}

/** How to place the group's missing instance number `position`, counted from 0. Undefined if the instance must wait. */
export function missingInstance(
  position: number,
  isHeld: boolean,
  { own, guaranteed, fallback, isUnplaceable, isFallbackFailing }: GroupFailover,
): Pick<Wanted, "version" | "extra"> | undefined {
  if (isHeld && position >= guaranteed) return undefined;
  const extra = position >= own;
  // A running rollout replaces failures of older versions without delay, so falling back again would loop.
  const fallsBack = fallback !== undefined && (isHeld || isUnplaceable || (extra && !isFallbackFailing));
  return fallsBack ? { extra, version: fallback } : { extra };
}

export function isHealthy({ ClientStatus, DeploymentID, isHealthy }: AllocationView): boolean {
  return ClientStatus === "running" && (isHealthy ?? DeploymentID === "");
}

export function isUnreplacedFailure({ ClientStatus, DesiredStatus, NextAllocation }: AllocationView): boolean {
  return ClientStatus === "failed" && DesiredStatus === "run" && NextAllocation === "";
}
