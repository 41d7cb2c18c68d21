// What a region reports of its multiregion registrations, and of their rollouts.
import { hash } from "node:crypto";
import { own } from "@steppe/model";
import { type Deployment, RolloutProgress, type RolloutsResponse } from "@steppe/proto";
import {
  currentDeployment,
  type DeploymentView,
  deploysRegistration,
  groupNameIn,
  type JobKey,
  type JobView,
  provesVersion,
  type StateView,
} from "@steppe/state";
import { isReverted } from "../regional-jobs/differences.ts";

/** The newest registration or global stop that this region has seen of each multiregion job. */
export function registrationsOf(state: StateView, knownDigest: string): RolloutsResponse {
  const newest = new Map([...state.registrations].map(([key, { Rollout }]) => [key, Rollout]));
  // `state.registrations` lacks the jobs that were stored before log version 6.
  for (const { key, rollout } of state.jobs.multiregion) if (!newest.has(key)) newest.set(key, rollout);
  const Rollouts = [...newest].map(([Key, Rollout]) => ({ Key, Rollout }));
  const Digest = hash("sha256", JSON.stringify(Rollouts), "base64");
  return { Digest, Rollouts: Digest === knownDigest ? [] : Rollouts };
}

/** This region's progress in rolling out the job's newest multiregion registration. */
export function progressOf(state: StateView, Key: JobKey): RolloutProgress {
  const entry = state.jobs.byKey.get(Key);
  const stored = state.registrations.get(Key);
  const givenUp = stored?.GivenUpAs ? { Status: stored.GivenUpAs, Placed: true, Idle: false } : undefined;
  if (entry === undefined) {
    const Rollout = stored?.Rollout ?? 0;
    return RolloutProgress.create({ Key, Rollout, Status: "none", Idle: true, Proved: false, ...givenUp });
  }
  const { job, rollout: Rollout, rolloutVersion } = entry;
  const own = reportedDeployment(state, entry);
  const versions = entry.versions.filter(
    (it) => it.Version === rolloutVersion || (it.Version > rolloutVersion && it.Rollout === Rollout),
  );
  const Proved = versions.some(
    (it) => it.Proved || it.Stable || (own?.deployment.JobVersion === it.Version && provesVersion(own.deployment, it)),
  );
  const registration = {
    Key,
    Rollout,
    // A job that was reverted and then stopped still counts as reverted, so other regions still do not start the
    // reverted version.
    Reverted: job.Stop ? job.Rollout !== 0 && job.Rollout !== Rollout : isReverted(entry),
    Placed: false,
    LostInTurn: [],
    Proved,
    LocalStatus: localStatusOf(state, entry),
    ...lastRegistrations(entry),
  };
  if (own !== undefined) {
    const { deployment, allocations } = own;
    const holds = deployment.Status === "pending" ? deployment.Holds : [];
    const LostInTurn = holds.flatMap(({ Region, Reason }) => (Reason === "lost" ? Region : []));
    return {
      ...registration,
      Status: deployment.Status,
      Idle: isIdle(deployment),
      Placed: allocations.size > 0,
      LostInTurn,
    };
  }
  const isCurrent = job.Version === rolloutVersion;
  if (isCurrent && hasPendingEvaluation(state, entry)) return { ...registration, Status: "initializing", Idle: false };
  return { ...registration, Status: "none", Idle: !isCurrent || entry.liveAllocations === 0, ...givenUp };
}

/**
 * The last deployment of the newest registration. If a scaling or a start of the job created that deployment and it is
 * pending, an earlier deployment takes precedence if it failed, or was stopped before any region had proved the version
 * healthy.
 */
export function reportedDeployment({ deployments }: StateView, entry: JobView): DeploymentView | undefined {
  const { Namespace, ID, Proved } = entry.job;
  const all = [...(deployments.ofJob(Namespace, ID)?.entries ?? [])].filter((it) =>
    deploysRegistration(entry, it.deployment),
  );
  const last = all.at(-1);
  const isOutcome = (it: DeploymentView) => it.deployment.Status === "failed" || (!Proved && it.allocations.size > 0);
  return last?.deployment.Status === "pending" ? (all.findLast(isOutcome) ?? last) : last;
}

/**
 * The status of a deployment that is not part of a multiregion rollout, such as a rollback. Empty if it is running
 * without allocations, as in a region without nodes, so that no other region waits for it.
 */
function localStatusOf(state: StateView, entry: JobView): string {
  const { IsMultiregion, Status } = currentDeployment(state, entry.job) ?? {};
  if (entry.job.Version === entry.rolloutVersion || IsMultiregion) return "";
  if (Status === undefined) return hasPendingEvaluation(state, entry) ? "running" : "";
  return Status === "pending" || (Status === "running" && entry.liveAllocations > 0) ? Status : "";
}

function lastRegistrations({ allocations, versions }: JobView): Pick<RolloutProgress, "LastPlaced" | "LastStable"> {
  return {
    LastPlaced: [...allocations].reduce((last, { Job }) => Math.max(last, Job.Rollout), 0),
    LastStable: Math.max(0, ...versions.map(({ Stable, Proved, Rollout }) => (Stable || Proved ? Rollout : 0))),
  };
}

function hasPendingEvaluation({ evaluations }: StateView, { job }: JobView): boolean {
  const ids = evaluations.ofJob(job.Namespace, job.ID)?.ids ?? [];
  return [...ids].some((id) => evaluations.get(id)?.Status === "pending");
}

/**
 * Whether the deployment wants no allocations, as in a standby or drained region. False for batch jobs, which list no
 * groups.
 */
function isIdle({ TaskGroups }: Deployment): boolean {
  const groups = Object.values(TaskGroups);
  return groups.length > 0 && groups.every(({ DesiredTotal }) => DesiredTotal === 0);
}

/** How many of the group's instances are not placed because a rollout holds them back. */
export function heldIn(state: StateView, { job, allocations }: JobView, group: string, unplaced: number): number {
  const deployment = unplaced > 0 ? state.deployments.latest(job.Namespace, job.ID)?.deployment : undefined;
  if (deployment?.JobVersion !== job.Version) return 0;
  const { DesiredCanaries = 0, Promoted = false } = own(deployment.TaskGroups, group) ?? {};
  if (!["pending", "paused", "failed"].includes(deployment.Status) && (DesiredCanaries === 0 || Promoted)) return 0;
  const failed = [...allocations].filter(
    (it) =>
      groupNameIn(job, it) === group &&
      it.ClientStatus === "failed" &&
      it.DesiredStatus === "run" &&
      !it.NextAllocation,
  );
  return Math.max(0, unplaced - failed.length);
}
