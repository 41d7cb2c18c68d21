import { blockedEvaluationExists } from "@steppe/model";
import type { Evaluation } from "@steppe/proto";
import type { State } from "../state.ts";
import type { Step } from "../step.ts";

interface JobName {
  readonly Namespace: string;
  readonly JobID: string;
}

/** Cancels the job's blocked evaluations, except the one with the ID `keep`. */
export function cancelBlocked(state: State, step: Step, job: JobName, description: string, keep = ""): void {
  for (const id of state.evaluations.ofJob(job.Namespace, job.JobID)?.blocked ?? []) {
    if (id !== keep) cancel(state, step, id, description);
  }
}

/** Cancels the job's blocked evaluations, and the pending ones that are delayed by `WaitUntil`. */
export function cancelWaiting(state: State, step: Step, job: JobName, description: string): void {
  cancelBlocked(state, step, job, description);
  for (const id of state.evaluations.ofJob(job.Namespace, job.JobID)?.ids ?? []) {
    const { Status, WaitUntil } = state.evaluations.get(id) ?? NO_EVALUATION;
    if (Status === "pending" && WaitUntil > step.time) cancel(state, step, id, description);
  }
}

const NO_EVALUATION = { Status: "", WaitUntil: 0 };

function cancel(state: State, step: Step, id: string, StatusDescription: string): void {
  const evaluation = state.evaluations.get(id);
  if (evaluation === undefined) return;
  const canceled = { Status: "canceled", StatusDescription };
  state.putEvaluation(step, { ...evaluation, ...canceled, ModifyIndex: step.index, ModifyTime: step.time });
}

/** A job has at most one blocked evaluation, so a new one cancels the earlier ones. */
export function supersedeBlocked(state: State, step: Step, blocked: Evaluation): void {
  cancelBlocked(state, step, blocked, blockedEvaluationExists(blocked.JobID), blocked.ID);
}
