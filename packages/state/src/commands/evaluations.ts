import { isParameterized } from "@steppe/model";
import { type EvaluateJob, Evaluation, type Job, type Outcome, type UpsertEvaluations } from "@steppe/proto";
import { logSupports } from "../log-version.ts";
import type { State } from "../state.ts";
import { done, refuse, type Step } from "../step.ts";
import { isOpen } from "../tables/evaluations.ts";
import { termPassed } from "./lease.ts";

/** Creates and stores a pending evaluation of the job. */
export function createEvaluation(
  state: State,
  step: Step,
  job: Job,
  triggeredBy: string,
  fields: Partial<Evaluation> = {},
): Evaluation {
  const evaluation: Evaluation = {
    ...Evaluation.create(),
    ID: step.mint(),
    Namespace: job.Namespace,
    Priority: job.Priority,
    Type: job.Type,
    TriggeredBy: triggeredBy,
    JobID: job.ID,
    JobModifyIndex: job.JobModifyIndex,
    Status: "pending",
    CreateIndex: step.index,
    ModifyIndex: step.index,
    CreateTime: step.time,
    ModifyTime: step.time,
    ...fields,
  };
  state.putEvaluation(step, evaluation);
  return evaluation;
}

/** Whether the job is a parameterized parent. Earlier log versions treated dispatched children as parents too. */
export function isDispatchable({ logVersion }: Pick<State, "logVersion">, job: Job): boolean {
  return logSupports(logVersion, "launches") ? isParameterized(job) : job.ParameterizedJob !== undefined;
}

/** Makes a new evaluation of a job as it stands. */
export function evaluateJob(state: State, step: Step, command: EvaluateJob): Outcome {
  const job = state.jobs.get(command.Namespace, command.JobID);
  if (job === undefined) return refuse(step, "refused", "job not found");
  if (job.job.Periodic !== undefined) return refuse(step, "refused", "can't evaluate periodic job");
  if (isDispatchable(state, job.job)) return refuse(step, "refused", "can't evaluate parameterized job");
  if (command.ForceReschedule) {
    for (const allocation of job.allocations) {
      if (allocation.ClientStatus !== "failed" || allocation.DesiredStatus !== "run") continue;
      state.changeAllocation(step, allocation, true, (it) => {
        it.amend({ ForceReschedule: true });
      });
    }
  }
  const evaluation = createEvaluation(state, step, job.job, "job-register");
  state.refreshStatus(step, job);
  return done(step, { EvalID: evaluation.ID, EvalCreateIndex: step.index, JobModifyIndex: job.job.ModifyIndex });
}

/** Stores the evaluations that the leader created or updated. Skips any evaluation that has ended meanwhile. */
export function upsertEvaluations(state: State, step: Step, command: UpsertEvaluations): Outcome {
  if (termPassed(state, command.Term)) return refuse(step, "stale-term", "the lease term has passed");
  for (const evaluation of command.Evaluations) {
    const before = state.evaluations.get(evaluation.ID);
    if (before !== undefined && !isOpen(before)) continue;
    state.putEvaluation(step, {
      ...evaluation,
      CreateIndex: before?.CreateIndex ?? step.index,
      CreateTime: before?.CreateTime ?? step.time,
      ModifyIndex: step.index,
      ModifyTime: step.time,
    });
    const job = state.jobs.get(evaluation.Namespace, evaluation.JobID);
    if (job !== undefined) state.refreshStatus(step, job);
  }
  return done(step);
}
