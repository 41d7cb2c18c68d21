// The lifecycle of a deployment: its status changes, and the counts of its task groups.
import { DEPLOYMENT_DESCRIPTIONS, own, recordOf, singletonPolicyOf } from "@steppe/model";
import type { Deployment, DeploymentState, Job } from "@steppe/proto";
import { logSupports } from "../log-version.ts";
import { deploysRegistration, provesVersion } from "../proof.ts";
import type { State } from "../state.ts";
import type { Step } from "../step.ts";
import type { AllocationState } from "../tables/allocations.ts";
import type { DeploymentEntry } from "../tables/deployments.ts";
import type { JobState } from "../tables/jobs.ts";
import type { JobView, StateView } from "../view.ts";

/** The job's active deployment. Only the latest deployment can be active. */
export function activeDeployment(state: State, job: JobState): DeploymentEntry | undefined {
  const latest = state.deployments.latest(job.job.Namespace, job.job.ID);
  return latest?.active ? latest : undefined;
}

/** Records a decision such as a pause, promotion or failure. Plans made earlier for the deployment become stale. */
export function decide(state: State, step: Step, entry: DeploymentEntry, fields: Partial<Deployment>): void {
  entry.decidedIndex = step.index;
  state.putDeployment(step, { ...entry.deployment, ...fields });
  const version = state.jobs.get(entry.deployment.Namespace, entry.deployment.JobID)?.job;
  if (version !== undefined && provesVersion(entry.deployment, version)) markProved(state, entry);
}

/**
 * Records that the deployment's job version has run healthy in some region (see `proof.ts`). The deployment must be
 * active or have just ended, so that its version is the job's newest.
 */
export function markProved(state: State, { deployment }: DeploymentEntry): void {
  const job = state.jobs.get(deployment.Namespace, deployment.JobID);
  if (job !== undefined && needsProof(state, job)) job.amendVersion(deployment.JobVersion, { Proved: true });
}

function needsProof({ logVersion }: State, { rollout, job }: JobState): boolean {
  return logSupports(logVersion, "plan") && rollout !== 0 && !job.Proved;
}

/** Records that this region has given up the job's newest registration, if the deployment belongs to that one. */
export function markGivenUp(state: State, job: JobState, { deployment }: DeploymentEntry): void {
  const registration = state.registrations.get(job.key);
  if (
    registration === undefined ||
    !logSupports(state.logVersion, "localChanges") ||
    !deploysRegistration(job, deployment)
  )
    return;
  const GivenUpAs = deployment.Status === "failed" ? "failed" : "cancelled";
  state.registrations.set(job.key, { ...registration, GivenUpAs });
}

export function cancelActive(state: State, step: Step, job: JobState, StatusDescription: string): void {
  const entry = activeDeployment(state, job);
  if (entry !== undefined) decide(state, step, entry, { Status: "cancelled", StatusDescription });
}

/** Marks the deployment successful, and its job version stable unless that is an unproved multiregion version. */
export function succeed(state: State, step: Step, entry: DeploymentEntry, description = ""): void {
  decide(state, step, entry, {
    Status: "successful",
    StatusDescription: description || DEPLOYMENT_DESCRIPTIONS.successful,
  });
  const { Namespace, JobID, JobCreateIndex, JobVersion } = entry.deployment;
  const job = state.jobs.get(Namespace, JobID);
  if (job?.job.CreateIndex === JobCreateIndex && !needsProof(state, job))
    markStable(state, step, job, JobVersion, true);
}

export function markStable(state: State, step: Step, job: JobState, version: number, stable: boolean): void {
  const before = job.version(version);
  if (before === undefined || before.Stable === stable) return;
  job.amendVersion(version, { Stable: stable, ModifyIndex: step.index });
  state.touchJob(step, job);
}

/**
 * As in Nomad, the version that a scaling or a rollback made of a stable one is stable too, so no later rollback undoes
 * the scaling. The versions of a multiregion job become stable only through their deployments.
 */
export function inheritStability(state: State, step: Step, job: JobState, from: Job): void {
  if (from.Stable && job.rollout === 0 && logSupports(state.logVersion, "inheritedStability"))
    markStable(state, step, job, job.job.Version, true);
}

/** By group: the allocations that a plan added to a deployment, by placement or in-place update. */
export type Joined = Map<string, { placed: number; readonly canaries: string[] }>;

/** Adds an allocation to a deployment and tallies it in `joined`. Call `countJoined` once after the whole plan. */
export function joinDeployment(entry: DeploymentEntry, allocation: AllocationState, joined: Joined): void {
  const { TaskGroup } = allocation;
  allocation.DeploymentID = entry.deployment.ID;
  entry.add(allocation);
  const counts = joined.get(TaskGroup) ?? { placed: 0, canaries: [] };
  counts.placed += 1;
  if (allocation.isCanary) counts.canaries.push(allocation.ID);
  joined.set(TaskGroup, counts);
}

export function countJoined(state: State, step: Step, entry: DeploymentEntry, joined: Joined): void {
  // A multiregion deployment waits for a promotion or for other regions beyond its deadline. A replacement needs a new one.
  const mayWait = entry.deployment.IsMultiregion && logSupports(state.logVersion, "startVersions");
  const hasWaited = ({ HealthyAllocs, PlacedAllocs, RequireProgressBy }: DeploymentState) =>
    mayWait && (HealthyAllocs >= PlacedAllocs || (HealthyAllocs > 0 && RequireProgressBy < step.time));
  amendGroups(state, step, entry, joined, (group, { placed, canaries }) => ({
    PlacedAllocs: group.PlacedAllocs + placed,
    PlacedCanaries: [...group.PlacedCanaries, ...canaries],
    // The group's first allocation starts its progress deadline.
    RequireProgressBy:
      group.RequireProgressBy === 0 || hasWaited(group) ? deadlineFrom(group, step.time) : group.RequireProgressBy,
  }));
}

/** The group's progress deadline, counted from `time`; 0, the API's unset time, if the group has none. */
export function deadlineFrom({ ProgressDeadline }: DeploymentState, time: number): number {
  return ProgressDeadline === 0 ? 0 : time + ProgressDeadline;
}

/** Whether the deployment is before its region's turn or after it, and so updates no allocation. */
export function waitsForRegions({ Status }: Deployment): boolean {
  return ["pending", "blocked", "unblocking"].includes(Status);
}

export function awaitsPromotion(deployment: Deployment): boolean {
  return Object.values(deployment.TaskGroups).some((group) => group.DesiredCanaries > 0 && !group.Promoted);
}

/** The `StatusDescription` of a running deployment. */
export function runningDescription(deployment: Deployment): string {
  if (!awaitsPromotion(deployment)) return DEPLOYMENT_DESCRIPTIONS.running;
  const withCanaries = Object.values(deployment.TaskGroups).filter(({ DesiredCanaries }) => DesiredCanaries > 0);
  const auto = withCanaries.every(({ AutoPromote }) => AutoPromote);
  return auto ? DEPLOYMENT_DESCRIPTIONS.autoPromotion : DEPLOYMENT_DESCRIPTIONS.needsPromotion;
}

/**
 * The stable version to roll back to. A rollback never stops the job. It affects one region only, so it must not change
 * whether the job is a singleton, or its voters.
 */
export function rollbackVersion(
  { logVersion }: StateView,
  { job, versions }: Pick<JobView, "job" | "versions">,
): Job | undefined {
  const votersOf = (it: Job) => (logSupports(logVersion, "plan") ? singletonPolicyOf(it)?.voters.join() : undefined);
  const stops = (it: Job) => it.Stop && logSupports(logVersion, "submittedStop");
  return versions.findLast((it) => it.Stable && !stops(it) && votersOf(it) === votersOf(job));
}

/** Applies `change` to each group in `given`. There may be thousands of groups, so the deployment is copied once. */
export function amendGroups<T>(
  state: State,
  step: Step,
  { deployment }: DeploymentEntry,
  given: Iterable<readonly [name: string, it: T]>,
  change: (group: DeploymentState, it: T) => Partial<DeploymentState>,
): void {
  const changed = new Map<string, DeploymentState>();
  let amended = 0;
  for (const [name, it] of given) {
    const group = changed.get(name) ?? own(deployment.TaskGroups, name);
    if (group === undefined) continue;
    changed.set(name, { ...group, ...change(group, it) });
    amended += 1;
  }
  if (amended === 0) return;
  // Write each key only once: to overwrite a key, V8 may walk the hidden classes of all later keys.
  const TaskGroups = recordOf(new Map([...Object.entries(deployment.TaskGroups), ...changed]));
  state.putDeployment(step, { ...deployment, TaskGroups }, amended);
}
