// What differs for a job that asks for regional failover, whose count changes without a new version.
import type { Job, TaskGroup } from "@steppe/proto";
import { type AllocationView, groupOf, isSingleton, type JobView } from "@steppe/state";
import type { Pass } from "../pass.ts";
import type { Wanted } from "./changes.ts";
import { isCanarying, type JobRollout } from "./rollout.ts";

export interface GroupFailover {
  /** The part of the wanted count that is this region's own. */
  readonly own: number;
  /** So many are placed even while the rollout is held. */
  readonly guaranteed: number;
  /** The last proven version, if that is not the current one. */
  readonly fallback: Job | undefined;
  /** An allocation of that version has failed and was not replaced. */
  readonly isFallbackFailing: boolean;
  /** The version is rolled out across regions. A region that runs nothing takes part, to learn if it is stable. */
  readonly regional: boolean;
}

export function failoverOf(
  pass: Pass,
  group: TaskGroup,
  rollout: JobRollout,
  allocations: readonly AllocationView[],
): GroupFailover {
  const { deploys, status, state } = rollout.of(group);
  const count = pass.countOf(group);
  const own = Math.min(count, group.Count ?? 1);
  const current = { own, guaranteed: count, fallback: undefined, isFallbackFailing: false, regional: rollout.regional };
  const proven = deploys && status !== "done" ? provenVersion(pass.jobView, allocations) : pass.job;
  if (proven === pass.job) return current;
  if (proven === undefined) {
    // A first version is all there is to run, but only a takeover or a singleton's holder starts it before its turn.
    const isHeld = isCanarying(state) || (rollout.waits && count === own && !isSingleton(pass.view, pass.job));
    return { ...current, guaranteed: isHeld ? 0 : count };
  }
  // Groups and instances that the new version adds wait for its rollout.
  const before = groupOf(proven, group.Name);
  if (before === undefined) return { ...current, guaranteed: 0 };
  const isFallbackFailing = allocations.some((it) => it.Job.Version === proven.Version && isUnreplacedFailure(it));
  // A raised count can turn extra instances into the region's own. A later takeover comes on top of those.
  const inherited = allocations.filter((it) => runsSinceBefore(it, pass.job)).length;
  const guaranteed = Math.max(pass.countOf(before), inherited + count - own);
  return { ...current, guaranteed, fallback: proven, isFallbackFailing };
}

/**
 * Of the newest stable version and those after it, the oldest that runs healthy here; else the stable one; else an
 * older one that runs at all. Versions from before the job was last stopped do not count.
 */
function provenVersion({ job, versions }: JobView, allocations: readonly AllocationView[]): Job | undefined {
  const sinceStop = versions.slice(versions.findLastIndex(({ Stop }) => Stop) + 1);
  const stable = sinceStop.findLast(({ Stable }) => Stable);
  const candidates = sinceStop.filter(({ Version }) => Version >= (stable?.Version ?? 0));
  const wanted = allocations.filter((it) => it.DesiredStatus === "run" && !it.isCanary);
  const of = ({ Version }: Job) => wanted.filter((it) => it.Job.Version === Version);
  const runs = (version: Job) => of(version).some((it) => !it.terminal);
  const runsHealthy = (version: Job) =>
    of(version).some(isHealthy) && of(version).every((it) => it.isHealthy !== false);
  const proven = candidates.find((it) => (it === stable ? runs(it) : runsHealthy(it)));
  return proven ?? stable ?? candidates.find((it) => it !== job && runs(it));
}

function runsSinceBefore({ terminal, isCanary, CreateIndex }: AllocationView, version: Job): boolean {
  return !terminal && !isCanary && CreateIndex < version.JobModifyIndex;
}

/** How the group's instance number `position`, from 0, is placed if it is missing; undefined if it has to wait. */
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
