import {
  DEPLOYMENT_DESCRIPTIONS,
  isTerminalAllocation,
  multiError,
  noRollbackTargetDescription,
  own,
  regionsOf,
  rollbackDescription,
  rollbackNoOpDescription,
  specChanged,
} from "@steppe/model";
import type {
  AdvanceDeployments,
  Deployment,
  FailDeployment,
  Job,
  MoveDeployment,
  Outcome,
  PauseDeployment,
  PromoteDeployment,
  SetAllocationHealth,
  TaskGroup,
  UnblockDeployment,
} from "@steppe/proto";
import { logSupports } from "../log-version.ts";
import { groupNameIn } from "../renamed-groups.ts";
import type { State } from "../state.ts";
import { done, refuse, type Step } from "../step.ts";
import { groupOf } from "../tables/allocations.ts";
import type { DeploymentEntry } from "../tables/deployments.ts";
import type { JobState } from "../tables/jobs.ts";
import { overrideHealth } from "./deployment-health.ts";
import {
  awaitsPromotion,
  deadlineFrom,
  decide,
  inheritStability,
  markGivenUp,
  markProved,
  rollbackVersion,
  runningDescription,
  succeed,
} from "./deployment-lifecycle.ts";
import { followCounts } from "./deployment-totals.ts";
import { createEvaluation } from "./evaluations.ts";
import { keepLoweredCounts } from "./failover.ts";
import { termPassed } from "./lease.ts";
import { isRegisteredVersion, promoteRegistration } from "./promote-registration.ts";
import { carrySource, putJob } from "./register-job.ts";
import { withCounts } from "./scale-job.ts";
import { withdrawDeadlines } from "./unplaced-update.ts";

/** Promotes the canaries if enough are healthy. The next evaluation replaces the old version's allocations. */
export function promoteDeployment(state: State, step: Step, command: PromoteDeployment): Outcome {
  if (command.Global) return promoteGlobally(state, step, command);
  const found = find(state, step, command, "can't promote terminal deployment");
  if (!("entry" in found)) return found;
  const { entry } = found;
  const { deployment } = entry;
  const unknown = command.All ? [] : command.Groups.filter((name) => own(deployment.TaskGroups, name) === undefined);
  if (unknown.length > 0) return refuse(step, "refused", `deployment has no task group ${JSON.stringify(unknown[0])}`);
  const named = new Set(command.Groups);
  // A multiregion deployment can get its canaries later, so only the groups that have some are promoted.
  const isPlain = !deployment.IsMultiregion && logSupports(state.logVersion, "plainPromotion");
  const groups = Object.entries(deployment.TaskGroups).filter(
    ([name, group]) => (isPlain || group.DesiredCanaries > 0) && !group.Promoted && (command.All || named.has(name)),
  );
  if (groups.length === 0 && !isPlain) return refuse(step, "refused", "no canaries to promote");
  const healthy = healthyCanaries(entry);
  const lacking = groups.flatMap(([name, { DesiredCanaries }]) => {
    const have = healthy.get(name) ?? 0;
    return have >= DesiredCanaries
      ? []
      : [`Task group ${JSON.stringify(name)} has ${have}/${DesiredCanaries} healthy allocations`];
  });
  if (lacking.length > 0) return refuse(step, "refused", multiError(lacking));
  promote(state, step, entry, new Set(groups.map(([name]) => name)));
  return evaluated(state, step, entry);
}

/**
 * Promotes a multiregion registration in all its regions. The deployment only identifies the registration, so it may
 * still be waiting for its turn, or have succeeded already.
 */
function promoteGlobally(state: State, step: Step, { DeploymentID }: PromoteDeployment): Outcome {
  const entry = state.deployments.get(DeploymentID);
  const job = entry && state.jobs.get(entry.deployment.Namespace, entry.deployment.JobID);
  if (entry === undefined || job === undefined) return refuse(step, "refused", "deployment not found");
  const { Status, JobVersion } = entry.deployment;
  if (!entry.active && Status !== "successful") return refuse(step, "refused", "can't promote terminal deployment");
  if (!isRegisteredVersion(job, job.version(JobVersion)) || !isRegisteredVersion(job, job.job)) {
    return refuse(step, "refused", "the deployment is not of the job's current multiregion registration");
  }
  if (state.registrations.get(job.key)?.Write?.Job === undefined) {
    return refuse(step, "refused", "the job was registered before the upgrade; promote it in each region");
  }
  if (!job.job.TaskGroups.some(({ Update }) => Update?.Canary))
    return refuse(step, "refused", "no canaries to promote");
  const others = regionsOf(job.job).filter((name) => name !== job.job.Region);
  promoteRegistration(state, step, job, others);
  return { ...(entry.active ? evaluated(state, step, entry) : answer(step, entry)), Rollout: job.rollout };
}

/** The number of healthy canaries in each group. */
function healthyCanaries({ allocations }: DeploymentEntry): Map<string, number> {
  const counts = new Map<string, number>();
  for (const it of allocations) {
    const { Canary = false, Healthy = false } = it.DeploymentStatus ?? {};
    if (!Canary || !Healthy || isTerminalAllocation(it)) continue;
    counts.set(it.TaskGroup, (counts.get(it.TaskGroup) ?? 0) + 1);
  }
  return counts;
}

function promote(state: State, step: Step, entry: DeploymentEntry, names: ReadonlySet<string>): void {
  const TaskGroups = Object.fromEntries(
    Object.entries(entry.deployment.TaskGroups).map(([name, group]) => [
      name,
      names.has(name) ? { ...group, Promoted: true, RequireProgressBy: deadlineFrom(group, step.time) } : group,
    ]),
  );
  const promoted: Deployment = { ...entry.deployment, TaskGroups };
  const runs = promoted.Status === "running" && !awaitsPromotion(promoted);
  decide(state, step, entry, { TaskGroups, ...(runs && { StatusDescription: DEPLOYMENT_DESCRIPTIONS.running }) });
  for (const allocation of entry.allocations) {
    if (!names.has(allocation.TaskGroup) || allocation.DeploymentStatus?.Canary !== true) continue;
    state.changeAllocation(step, allocation, true, (it) => {
      const { DeploymentStatus: status } = it;
      if (status !== undefined) it.setHealth(state.healths.of({ ...status, Canary: false }), status.Timestamp);
    });
  }
}

/** Pauses or resumes a deployment. A paused deployment starts no updates and has no progress deadline. */
export function pauseDeployment(state: State, step: Step, command: PauseDeployment): Outcome {
  const { DeploymentID, Pause } = command;
  const ended = `can't ${Pause ? "pause" : "resume"} terminal deployment`;
  const found = find(state, step, { DeploymentID, Term: 0 }, ended);
  if (!("entry" in found)) return found;
  const { entry } = found;
  const { deployment } = entry;
  const TaskGroups = Object.fromEntries(
    Object.entries(deployment.TaskGroups).map(([name, group]) => [
      name,
      { ...group, RequireProgressBy: Pause || group.PlacedAllocs === 0 ? 0 : deadlineFrom(group, step.time) },
    ]),
  );
  const StatusDescription = Pause ? DEPLOYMENT_DESCRIPTIONS.paused : runningDescription(deployment);
  decide(state, step, entry, { Status: Pause ? "paused" : "running", StatusDescription, TaskGroups });
  return Pause ? answer(step, entry) : evaluated(state, step, entry);
}

export function failDeployment(state: State, step: Step, command: FailDeployment): Outcome {
  const found = find(state, step, command, "can't fail terminal deployment");
  if (!("entry" in found)) return found;
  if (command.Term !== 0) return fail(state, step, found.entry, command.StatusDescription, command.Rollback);
  const reverts = Object.values(found.entry.deployment.TaskGroups).some(({ AutoRevert }) => AutoRevert);
  return fail(state, step, found.entry, DEPLOYMENT_DESCRIPTIONS.failedByUser, reverts);
}

function fail(state: State, step: Step, entry: DeploymentEntry, description: string, rollback: boolean): Outcome {
  const { Namespace, JobID } = entry.deployment;
  const job = state.jobs.get(Namespace, JobID);
  if (!rollback || job === undefined) {
    decide(state, step, entry, { Status: "failed", StatusDescription: description });
    return evaluated(state, step, entry);
  }
  const stable = rollbackVersion(state, job);
  const isRegional = entry.deployment.IsMultiregion && logSupports(state.logVersion, "regionalRollback");
  const target = stable && isRegional ? withCounts(stable, scaledSinceRegistration(job, stable)) : stable;
  const differs = target !== undefined && specChanged(target, job.job);
  decide(state, step, entry, {
    Status: "failed",
    StatusDescription: rollbackText(description, stable?.Version, differs),
  });
  if (stable === undefined || !differs) return evaluated(state, step, entry);
  markGivenUp(state, job, entry);
  const source = job.sourceOf(stable.Version);
  const failed = job.job;
  carrySource(state, putJob(state, step, target, job), source);
  inheritStability(state, step, job, stable);
  if (isRegional) keepLoweredCounts(state, step, job, failed);
  return { ...evaluated(state, step, entry), RevertedJobVersion: stable.Version };
}

/** A rollback undoes the registration, and not a scaling while the region waited. The groups are named as in `target`. */
function scaledSinceRegistration(entry: JobState, target: Job): Pick<TaskGroup, "Name" | "Count">[] {
  const { job, rolloutVersion } = entry;
  // An autoscaler's versions can push the registered one out of the history.
  const registered = entry.version(rolloutVersion);
  return job.TaskGroups.filter(({ Name, Count }) => !registered || groupOf(registered, Name)?.Count !== Count).map(
    ({ Name, Count }) => ({ Name: groupNameIn(target, { Job: job, TaskGroup: Name }), Count }),
  );
}

function rollbackText(description: string, version: number | undefined, differs: boolean): string {
  if (version === undefined) return noRollbackTargetDescription(description);
  return differs ? rollbackDescription(description, version) : rollbackNoOpDescription(description, version);
}

/** Changes a multiregion deployment's status as the rollout progresses in the other regions. */
export function moveDeployment(state: State, step: Step, command: MoveDeployment): Outcome {
  const found = find(state, step, command, "can't move terminal deployment");
  if (!("entry" in found)) return found;
  const { entry } = found;
  const { From, Status, StatusDescription } = command;
  if (entry.deployment.Status !== From) return refuse(step, "refused", `deployment is no longer ${From}`);
  const isExplained = logSupports(state.logVersion, "failover");
  const storesPlan = logSupports(state.logVersion, "plan");
  if (command.Proved) markProved(state, entry);
  if (Status === "successful") succeed(state, step, entry, isExplained ? StatusDescription : undefined);
  else decide(state, step, entry, { Status, StatusDescription, Holds: storesPlan ? command.Holds : [] });
  const job = state.jobs.get(entry.deployment.Namespace, entry.deployment.JobID);
  // The deployment was blocked with nothing to run, and now has instances to run, so its targets change.
  if (storesPlan && job !== undefined && From === "blocked" && ["pending", "running"].includes(Status))
    followCounts(state, step, job);
  if (From === "running" && Status === "pending") withdrawDeadlines(state, step, entry);
  return evaluated(state, step, entry);
}

/** Overrides a deployment's wait for other regions: a held deployment starts, and a blocked one succeeds. */
export function unblockDeployment(state: State, step: Step, { DeploymentID }: UnblockDeployment): Outcome {
  const found = find(state, step, { DeploymentID, Term: 0 }, "can't unblock terminal deployment");
  if (!("entry" in found)) return found;
  const { deployment } = found.entry;
  if (isHeld(state, deployment)) {
    decide(state, step, found.entry, { Status: "running", StatusDescription: runningDescription(deployment) });
    return evaluated(state, step, found.entry);
  }
  if (deployment.Status !== "blocked") {
    return refuse(step, "refused", "can't unblock running deployment");
  }
  succeed(state, step, found.entry);
  return evaluated(state, step, found.entry);
}

/** Earlier log versions recorded a hold only in the description, and their entries must replay unchanged. */
function isHeld({ logVersion }: State, { Status, Holds, StatusDescription }: Deployment): boolean {
  if (logSupports(logVersion, "plan")) return Status === "pending" && Holds.length > 0;
  return logSupports(logVersion, "failover") && StatusDescription.startsWith(DEPLOYMENT_DESCRIPTIONS.held);
}

export function setAllocationHealth(state: State, step: Step, command: SetAllocationHealth): Outcome {
  const { DeploymentID, HealthyAllocationIDs: healthy, UnhealthyAllocationIDs: unhealthy } = command;
  const ended = "can't set health of allocations for a terminal deployment";
  const found = find(state, step, { DeploymentID, Term: 0 }, ended);
  if (!("entry" in found)) return found;
  const { entry } = found;
  const stranger = [...healthy, ...unhealthy].find((id) => state.allocations.get(id)?.DeploymentID !== DeploymentID);
  if (stranger !== undefined) {
    return refuse(step, "refused", `alloc ${JSON.stringify(stranger)} is not part of the deployment`);
  }
  for (const id of healthy) setHealth(state, step, id, true);
  for (const id of unhealthy) setHealth(state, step, id, false);
  if (unhealthy.length === 0) return evaluated(state, step, entry);
  const groups = new Set(unhealthy.map((id) => state.allocations.get(id)?.TaskGroup ?? ""));
  const rollback = [...groups].some((name) => own(entry.deployment.TaskGroups, name)?.AutoRevert === true);
  return fail(state, step, entry, DEPLOYMENT_DESCRIPTIONS.failedAllocations, rollback);
}

function setHealth(state: State, step: Step, id: string, Healthy: boolean): void {
  const allocation = state.allocations.get(id);
  if (allocation === undefined) return;
  state.changeAllocation(step, allocation, true, (it) =>
    overrideHealth(state, step, it, { Healthy, Timestamp: step.time }),
  );
}

/** Creates an evaluation for each deployment whose health the leader saw change, unless it has ended since. */
export function advanceDeployments(state: State, step: Step, command: AdvanceDeployments): Outcome {
  if (termPassed(state, command.Term)) return refuse(step, "stale-term", "the lease term has passed");
  for (const { DeploymentID, ReplaceAllocIDs } of command.Advances) {
    const entry = state.deployments.get(DeploymentID);
    if (entry === undefined || !entry.active) continue;
    for (const id of ReplaceAllocIDs) {
      const allocation = state.allocations.get(id);
      if (allocation === undefined) continue;
      state.changeAllocation(step, allocation, true, (it) => {
        it.amend({ Reschedule: true });
      });
    }
    evaluated(state, step, entry);
  }
  return done(step);
}

type Found = { readonly entry: DeploymentEntry } | Outcome;

/** Looks up the command's active deployment, or returns a refusal. `ended` is the message for a terminal deployment. */
function find(state: State, step: Step, of: { DeploymentID: string; Term: number }, ended: string): Found {
  if (of.Term !== 0 && termPassed(state, of.Term)) return refuse(step, "stale-term", "the lease term has passed");
  const entry = state.deployments.get(of.DeploymentID);
  if (entry === undefined) return refuse(step, "refused", "deployment not found");
  return entry.active ? { entry } : refuse(step, "refused", ended);
}

function answer(step: Step, { deployment }: DeploymentEntry, fields: Partial<Outcome> = {}): Outcome {
  return done(step, { DeploymentModifyIndex: deployment.ModifyIndex, ...fields });
}

/** Creates an evaluation to act on the deployment's change, and returns the command's outcome. */
function evaluated(state: State, step: Step, entry: DeploymentEntry): Outcome {
  const { ID, Namespace, JobID, EvalPriority } = entry.deployment;
  const job = state.jobs.get(Namespace, JobID);
  if (job === undefined) return answer(step, entry);
  const Priority = EvalPriority || job.job.Priority;
  const evaluation = createEvaluation(state, step, job.job, "deployment-watcher", { DeploymentID: ID, Priority });
  state.refreshStatus(step, job);
  return answer(step, entry, { EvalID: evaluation.ID, EvalCreateIndex: step.index });
}
