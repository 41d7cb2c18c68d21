import { DEPLOYMENT_DESCRIPTIONS, jobDeleted } from "@steppe/model";
import type { DeregisterJob, Outcome } from "@steppe/proto";
import { logSupports } from "../log-version.ts";
import type { State } from "../state.ts";
import { done, type Step } from "../step.ts";
import { isOpen } from "../tables/evaluations.ts";
import type { JobState } from "../tables/jobs.ts";
import { cancelWaiting } from "./blocked-evaluations.ts";
import { countChild } from "./children.ts";
import { cancelActive, markGivenUp } from "./deployment-lifecycle.ts";
import { createEvaluation, isDispatchable } from "./evaluations.ts";
import { pruneJob } from "./prune-job.ts";
import { carrySource } from "./register-job.ts";

/** Stops a job, or with `Purge` deletes it with its allocations and deployments. An unknown job is no error. */
export function deregisterJob(state: State, step: Step, command: DeregisterJob): Outcome {
  const job = state.jobs.get(command.Namespace, command.JobID);
  if (job === undefined) return done(step);
  if (command.Purge) closeEvaluations(state, step, job);
  const spec = job.job;
  if (command.NoShutdownDelay) skipShutdownDelay(job);
  if (command.Purge) purge(state, step, job);
  else stop(state, step, job);
  // A blocked or delayed evaluation would keep the stopped job from becoming dead.
  cancelWaiting(state, step, command, `job ${command.JobID} stopped`);
  const evaluates = spec.Periodic === undefined && !isDispatchable(state, spec);
  const current = command.Purge ? { ...spec, JobModifyIndex: step.index } : job.job;
  const evaluation = evaluates
    ? createEvaluation(state, step, current, "job-deregister", { Priority: command.EvalPriority || spec.Priority })
    : undefined;
  if (!command.Purge) state.refreshStatus(step, job);
  return done(step, {
    EvalID: evaluation?.ID ?? "",
    EvalCreateIndex: step.index,
    JobModifyIndex: step.index,
  });
}

/** The other regions of a rollout must still learn that an unproved version was tried here. */
function purge(state: State, step: Step, job: JobState): void {
  for (const entry of state.deployments.ofJob(job.job.Namespace, job.job.ID)?.entries ?? []) {
    if (entry.allocations.size > 0 && !job.version(entry.deployment.JobVersion)?.Proved) markGivenUp(state, job, entry);
  }
  if (logSupports(state.logVersion, "children")) countChild(state, step, job.job, job.job.Status, "dead");
  state.removeJob(step, job);
}

function stop(state: State, step: Step, job: JobState): void {
  cancelActive(state, step, job, DEPLOYMENT_DESCRIPTIONS.stoppedJob);
  const { Version } = job.job;
  job.addVersion({
    ...job.job,
    Stop: true,
    Version: Version + 1,
    ModifyIndex: step.index,
    JobModifyIndex: step.index,
    SubmitTime: step.time,
    VersionTag: undefined,
    Stable: false,
  });
  pruneJob(state, step, job);
  carrySource(state, job, job.sourceOf(Version));
  state.jobs.classify(job);
  state.touchJob(step, job);
}

/**
 * Sets `NoShutdownDelay` without recording a change. Node agents are notified later, when the scheduler stops the
 * allocations or a purge deletes them.
 */
function skipShutdownDelay(job: JobState): void {
  for (const allocation of job.allocations) if (!allocation.terminal) allocation.amend({ NoShutdownDelay: true });
}

/** Open evaluations of a purged job have nothing left to decide. */
function closeEvaluations(state: State, step: Step, job: JobState): void {
  const { Namespace, ID } = job.job;
  for (const id of state.evaluations.ofJob(Namespace, ID)?.ids ?? []) {
    const evaluation = state.evaluations.get(id);
    if (evaluation === undefined || !isOpen(evaluation)) continue;
    state.putEvaluation(step, {
      ...evaluation,
      Status: "complete",
      StatusDescription: jobDeleted(ID),
      ModifyIndex: step.index,
      ModifyTime: step.time,
    });
  }
}
