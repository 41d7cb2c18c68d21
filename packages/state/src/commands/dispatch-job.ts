import { dispatchedChild, dispatchProblem } from "@steppe/model";
import type { DispatchJob, Job, Outcome } from "@steppe/proto";
import type { State } from "../state.ts";
import { done, refuse, type Step } from "../step.ts";
import type { JobState } from "../tables/jobs.ts";
import { childrenOf } from "./children.ts";
import { createEvaluation } from "./evaluations.ts";
import { putJob } from "./register-job.ts";

/** Creates a child of a parameterized job. A repeated idempotency token returns the existing child. */
export function dispatchJob(state: State, step: Step, command: DispatchJob): Outcome {
  const template = state.jobs.get(command.Namespace, command.JobID);
  if (template === undefined) return refuse(step, "refused", "parameterized job not found");
  const problem = dispatchProblem(template.job, command);
  if (problem !== undefined) return refuse(step, "refused", problem);
  const known = childOfToken(state, template, command.IdempotencyToken);
  if (known !== undefined) return done(step, { JobID: known.ID, JobCreateIndex: known.CreateIndex });

  let child = dispatchedChild(template.job, command, step.time, step.mint());
  // A child's ID has only eight random digits, so it may collide.
  while (state.jobs.get(child.Namespace, child.ID) !== undefined) {
    child = dispatchedChild(template.job, command, step.time, step.mint());
  }
  const { job } = putJob(state, step, child, undefined);
  const evaluation = job.Periodic === undefined ? createEvaluation(state, step, job, "job-register") : undefined;
  state.refreshStatus(step, state.jobs.get(job.Namespace, job.ID) as JobState);
  return done(step, {
    EvalID: evaluation?.ID ?? "",
    EvalCreateIndex: evaluation?.CreateIndex ?? 0,
    JobModifyIndex: job.JobModifyIndex,
    JobID: job.ID,
    JobCreateIndex: job.CreateIndex,
  });
}

function childOfToken(state: State, template: JobState, token: string): Job | undefined {
  return token === "" ? undefined : childrenOf(state, template).find((it) => it.DispatchIdempotencyToken === token);
}
