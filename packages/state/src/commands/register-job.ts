import { DEPLOYMENT_DESCRIPTIONS, singletonPolicyOf, specChanged } from "@steppe/model";
import { type Job, type JobSubmission, JobSummary, type Outcome, type RegisterJob } from "@steppe/proto";
import { jobKey } from "../changes.ts";
import { groupSummary } from "../job-summary.ts";
import { logSupports } from "../log-version.ts";
import type { State } from "../state.ts";
import { done, refuse, type Step } from "../step.ts";
import { groupOf } from "../tables/allocations.ts";
import { JobState } from "../tables/jobs.ts";
import type { StateView } from "../view.ts";
import { cancelWaiting } from "./blocked-evaluations.ts";
import { recountChildren } from "./children.ts";
import { cancelActive } from "./deployment-lifecycle.ts";
import { createEvaluation, isDispatchable } from "./evaluations.ts";
import { carryExtras } from "./failover.ts";
import { pruneJob } from "./prune-job.ts";

/**
 * Creates or updates a job and creates its evaluation, atomically. An unchanged specification makes no new version.
 * `isDelivered`: another region has already accepted the job. The check for a singleton that runs elsewhere is then
 * skipped, since this region may have missed the preceding global stop. `isRetry`: make a new version in any case.
 */
export function registerJob(
  state: State,
  step: Step,
  command: RegisterJob,
  { isDelivered = false, isRetry = false } = {},
): Outcome {
  const job = command.Job;
  if (job === undefined) return refuse(step, "invalid", "Job must be specified");
  if (command.CheckPlace) {
    const missing = missingPlace(state, job);
    if (missing !== undefined) return refuse(step, "refused", missing);
  }
  const existing = state.jobs.get(job.Namespace, job.ID);
  const conflict =
    indexConflict(command, existing) ??
    (existing && transitionConflict(state, job, existing.job)) ??
    (isDelivered || !logSupports(state.logVersion, "plan") ? undefined : singletonElsewhere(state, job));
  if (conflict !== undefined) return refuse(step, "refused", conflict);
  if (existing !== undefined) preserve(job, existing.job, command);
  const stored = putJob(state, step, job, existing, isRetry);
  if (command.Submission !== undefined) {
    const { Namespace, ID, Version, JobModifyIndex } = stored.job;
    stored.submit({ ...command.Submission, Namespace, JobID: ID, Version, JobModifyIndex });
  }
  const evaluates = job.Periodic === undefined && job.ParameterizedJob === undefined;
  const evaluation = evaluates
    ? createEvaluation(state, step, stored.job, "job-register", {
        Priority: command.EvalPriority || stored.job.Priority,
      })
    : undefined;
  state.refreshStatus(step, stored);
  return done(step, {
    EvalID: evaluation?.ID ?? "",
    EvalCreateIndex: evaluation?.CreateIndex ?? 0,
    JobModifyIndex: stored.job.JobModifyIndex,
  });
}

/** Returns the API's error message if the job's namespace or node pool does not exist. */
export function missingPlace(state: StateView, { ID, Namespace, NodePool }: Job): string | undefined {
  if (state.namespaces.get(Namespace) === undefined) {
    return `job ${quote(ID)} is in nonexistent namespace ${quote(Namespace)}`;
  }
  // A node that registered before the node pool table existed may name a pool that is not in the table.
  const exists =
    state.nodePools.get(NodePool) !== undefined || state.nodes.nodes.some((it) => it?.NodePool === NodePool);
  return exists ? undefined : `job ${quote(ID)} is in nonexistent node pool ${quote(NodePool)}`;
}

/** Stores the job as a new version, unless its specification equals that of the current version. */
export function putJob(state: State, step: Step, job: Job, existing: JobState | undefined, isRetry = false): JobState {
  const next = (isRetry ? newVersion : nextVersion)(job, existing?.job, step.index, step.time, state.logVersion);
  if (next === existing?.job) return existing;
  state.parts.ofJob(next);
  if (existing === undefined) return createJob(state, step, next);
  cancelActive(state, step, existing, DEPLOYMENT_DESCRIPTIONS[next.Stop ? "stoppedJob" : "newerJob"]);
  if (next.Stop) cancelWaiting(state, step, { Namespace: next.Namespace, JobID: next.ID }, `job ${next.ID} stopped`);
  carryExtras(state, step, existing, next);
  existing.addVersion(next);
  pruneJob(state, step, existing);
  if (job.Periodic !== undefined) existing.lastLaunch = step.time;
  const summary = state.changeSummary(step, existing);
  for (const group of job.TaskGroups) groupSummary(summary, group.Name);
  state.jobs.classify(existing);
  state.touchJob(step, existing);
  return existing;
}

/** After a stop, scaling or revert, gives the new version the submitted source of the version it derives from. */
export function carrySource({ logVersion }: State, job: JobState, from: JobSubmission | undefined): void {
  const { Version, JobModifyIndex } = job.job;
  if (from !== undefined && logSupports(logVersion, "authors")) job.submit({ ...from, Version, JobModifyIndex });
}

/** The version that registering `job` at `index` would create, or `before` itself if nothing would change. */
export function nextVersion(job: Job, before: Job | undefined, index: number, time: number, logVersion: number): Job {
  // In earlier log versions, every registration started the job.
  const keepsStop = logSupports(logVersion, "submittedStop");
  if (before !== undefined && (keepsStop || !before.Stop) && !specChanged(before, job)) return before;
  return newVersion(job, before, index, time, logVersion);
}

function newVersion(job: Job, before: Job | undefined, index: number, time: number, logVersion: number): Job {
  return {
    ...job,
    CreateIndex: before?.CreateIndex ?? index,
    Version: before === undefined ? 0 : before.Version + 1,
    Status: before?.Status ?? "",
    StatusDescription: "",
    Stop: job.Stop && logSupports(logVersion, "submittedStop"),
    Stable: false,
    ModifyIndex: index,
    JobModifyIndex: index,
    SubmitTime: time,
    VersionTag: undefined,
  };
}

function createJob(state: State, step: Step, job: Job): JobState {
  const summary: JobSummary = {
    ...JobSummary.create(),
    JobID: job.ID,
    Namespace: job.Namespace,
    CreateIndex: step.index,
    ModifyIndex: step.index,
  };
  for (const group of job.TaskGroups) groupSummary(summary, group.Name);
  const created = new JobState(job, summary);
  // Only launch times after the registration are due.
  if (job.Periodic !== undefined) created.lastLaunch = step.time;
  state.jobs.add(created);
  state.touchJob(step, created);
  state.changeSummary(step, created);
  if (created.children.size > 0) recountChildren(state, step, created);
  return created;
}

function indexConflict(
  { EnforceIndex, JobModifyIndex }: RegisterJob,
  existing: JobState | undefined,
): string | undefined {
  if (!EnforceIndex) return undefined;
  const text = `Enforcing job modify index ${JobModifyIndex}`;
  if (existing === undefined) return JobModifyIndex === 0 ? undefined : `${text}: job does not exist`;
  if (JobModifyIndex === 0) return `${text}: job already exists`;
  const has = existing.job.JobModifyIndex;
  return has === JobModifyIndex ? undefined : `${text}: job exists with conflicting job modify index: ${has}`;
}

/** Returns the API's error message if `before` cannot be updated to `job`. */
export function transitionConflict(state: StateView, job: Job, before: Job): string | undefined {
  if (before.Type !== job.Type) return `cannot update job from type ${quote(before.Type)} to ${quote(job.Type)}`;
  return (
    formConflict("periodic", before.Periodic !== undefined, job.Periodic !== undefined) ??
    formConflict("parameterized", isDispatchable(state, before), isDispatchable(state, job)) ??
    singletonConflict(state, job, before)
  );
}

/**
 * Rejects a change to whether a running job is a singleton, or to its voters. Regions receive a new version one by one,
 * and must never run the job under different rules meanwhile.
 */
export function singletonConflict({ logVersion }: StateView, job: Job, before: Job): string | undefined {
  return !logSupports(logVersion, "singleton") || before.Stop
    ? undefined
    : singletonChange(job, singletonPolicyOf(before)?.voters);
}

/** Like `singletonConflict`, for a singleton that was stopped or purged only in this region and runs in another. */
export function singletonElsewhere({ logVersion, registrations }: StateView, job: Job): string | undefined {
  const { Write, Voters = [] } = registrations.get(jobKey(job.Namespace, job.ID)) ?? {};
  const voters = Write?.Job ? (singletonPolicyOf(Write.Job)?.voters ?? []) : Voters;
  return logSupports(logVersion, "singleton") && voters.length > 0 ? singletonChange(job, voters) : undefined;
}

function singletonChange(job: Job, votersBefore: readonly string[] | undefined): string | undefined {
  const [was, is] = [votersBefore, singletonPolicyOf(job)?.voters].map((it) => it?.join(", "));
  if (was === is) return undefined;
  const change =
    formConflict("singleton", was !== undefined, is !== undefined) ??
    `cannot change a singleton's voters from ${was} to ${is}`;
  return `${change} while it runs: stop it with -global first`;
}

function formConflict(form: string, was: boolean, is: boolean): string | undefined {
  if (was === is) return undefined;
  return was ? `cannot update ${form} job to being non-${form}` : `cannot update non-${form} job to being ${form}`;
}

const quote = (text: string) => JSON.stringify(text);

/** Copies the previous version's counts and resources into `job` on request, to keep an autoscaler's changes. */
function preserve(job: Job, before: Job, { PreserveCounts, PreserveResources }: RegisterJob): void {
  for (const group of job.TaskGroups) {
    const old = groupOf(before, group.Name);
    if (old === undefined) continue;
    if (PreserveCounts) group.Count = old.Count;
    if (!PreserveResources) continue;
    const resources = new Map(old.Tasks.map((task) => [task.Name, task.Resources]));
    for (const task of group.Tasks) task.Resources = resources.get(task.Name) ?? task.Resources;
  }
}
