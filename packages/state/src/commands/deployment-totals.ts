// Adjusts the targets of an active deployment when regional failover changes the job's counts.
import { failoverSettingsChanged, groupUpdate, own, preferencesChanged } from "@steppe/model";
import type { Deployment, DeploymentState, Job, TaskGroup } from "@steppe/proto";
import { logSupports } from "../log-version.ts";
import { groupNameIn } from "../renamed-groups.ts";
import type { State } from "../state.ts";
import type { Step } from "../step.ts";
import { type AllocationState, groupOf } from "../tables/allocations.ts";
import type { JobState } from "../tables/jobs.ts";
import { wantedCount } from "../wanted-count.ts";
import { activeDeployment, amendGroups, deadlineFrom, decide, runningDescription } from "./deployment-lifecycle.ts";
import { createEvaluation } from "./evaluations.ts";

/** Adjusts the deployment to new counts. Plans made for the old counts become stale, since they might complete it. */
export function followCounts(state: State, step: Step, job: JobState): void {
  const entry = activeDeployment(state, job);
  if (entry === undefined) return;
  adjustTargets(state, step, job);
  decide(state, step, entry, {});
}

/**
 * Adjusts the deployment's targets after a plan. Failover's extra instances on an older version report no health to the
 * deployment, so a new evaluation has to advance it.
 */
export function followPlacements(state: State, step: Step, job: JobState): void {
  if (adjustTargets(state, step, job)?.Status === "running") createEvaluation(state, step, job.job, "region-failover");
}

type Targets = Pick<DeploymentState, "DesiredTotal" | "DesiredCanaries">;

/** Returns the deployment if it changed. */
function adjustTargets(state: State, step: Step, job: JobState): Deployment | undefined {
  const entry = activeDeployment(state, job);
  if (entry === undefined) return undefined;
  const counted = [...job.allocations].filter((it) => isCounted(it, entry.deployment));
  const byGroup = Map.groupBy(counted, (it) =>
    logSupports(state.logVersion, "plan") ? groupNameIn(job.job, it) : it.TaskGroup,
  );
  const changed = new Map<string, Targets>();
  for (const group of job.job.TaskGroups) {
    const before = own(entry.deployment.TaskGroups, group.Name);
    if (before === undefined) continue;
    const after = { ...before, ...targetsOf(state, job.job, group, entry.deployment, byGroup.get(group.Name) ?? []) };
    if (after.DesiredTotal !== before.DesiredTotal || after.DesiredCanaries !== before.DesiredCanaries) {
      changed.set(group.Name, after);
    }
  }
  if (changed.size === 0) return undefined;
  amendGroups(state, step, entry, changed, (group, targets) => ({
    ...targets,
    RequireProgressBy: keepsDeadline(state, group) ? group.RequireProgressBy : deadlineFrom(group, step.time),
  }));
  if (entry.deployment.Status === "running") {
    state.putDeployment(step, { ...entry.deployment, StatusDescription: runningDescription(entry.deployment) });
  }
  return entry.deployment;
}

/**
 * Whether a change of counts leaves the group's progress deadline as it is. An unhealthy version can itself trigger
 * failover and so change the counts, which must not postpone the failure of its deployment.
 */
function keepsDeadline({ logVersion }: State, group: DeploymentState): boolean {
  const isBehind = group.HealthyAllocs < Math.min(group.PlacedAllocs, group.DesiredTotal);
  return group.RequireProgressBy === 0 || (isBehind && logSupports(logVersion, "regionalJobs"));
}

function targetsOf(
  state: State,
  job: Job,
  group: TaskGroup,
  { ID, Status }: Deployment,
  allocations: readonly AllocationState[],
): Partial<Targets> {
  const wanted = wantedCount(state, job, group);
  if (wanted === 0) return { DesiredTotal: 0, DesiredCanaries: 0 };
  const updated = allocations.filter(({ DeploymentID }) => DeploymentID === ID).length;
  // This region's turn in the rollout is over, so the deployment updates no more allocations.
  if (Status === "blocked" || Status === "unblocking") return { DesiredTotal: Math.min(wanted, updated) };
  // Failover's extra instances count only once placed, so that a lack of capacity does not fail the deployment.
  const total = Math.min(wanted, Math.max(group.Count ?? 1, allocations.length));
  const updatedEarlier = allocations.filter(({ Job }) => Job.Version === job.Version).length - updated;
  const DesiredTotal = Math.max(0, total - updatedEarlier);
  // A group with no allocations needed no canaries. It does once it has old allocations to replace.
  const needsCanaries = updated === 0 && !job.Stable && allocations.some((it) => needsReplacing(state, it, job, group));
  return needsCanaries ? { DesiredTotal, DesiredCanaries: group.Update?.Canary ?? 0 } : { DesiredTotal };
}

/** An allocation counts towards the targets if it is live, or has failed in this deployment and awaits replacement. */
function isCounted(allocation: AllocationState, { ID }: Deployment): boolean {
  if (allocation.isCanary || allocation.DesiredStatus !== "run") return false;
  return allocation.holdsName || (allocation.DeploymentID === ID && allocation.ClientStatus === "failed");
}

function needsReplacing(state: State, { Job }: AllocationState, job: Job, group: TaskGroup): boolean {
  if (!logSupports(state.logVersion, "regionalJobs") && failoverSettingsChanged(Job, job)) return true;
  const before = groupOf(Job, group.Name);
  if (before === undefined) return true;
  if (!logSupports(state.logVersion, "preferences") && preferencesChanged(before, group, Job, job)) return true;
  return groupUpdate(before, group, Job, job) === "destructive";
}
