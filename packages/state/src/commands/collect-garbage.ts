import { recordOf } from "@steppe/model";
import type { CollectGarbage, DeleteEvaluations, Evaluation, Outcome, ReconcileSummaries } from "@steppe/proto";
import { groupSummary } from "../job-summary.ts";
import { logSupports } from "../log-version.ts";
import type { State } from "../state.ts";
import { done, refuse, type Step } from "../step.ts";
import { isOpen } from "../tables/evaluations.ts";
import type { JobState } from "../tables/jobs.ts";
import type { AllocationView, JobView, StateView } from "../view.ts";
import { countChild } from "./children.ts";
import { termPassed } from "./lease.ts";
import { pruneJob } from "./prune-job.ts";

/**
 * Deletes the objects that garbage collection selected. The selection may come from a stale replica, so each object is
 * checked again, and kept if it is live. Job summaries keep counting the allocations that had ended.
 */
export function collectGarbage(state: State, step: Step, command: CollectGarbage): Outcome {
  if (command.Term !== 0 && termPassed(state, command.Term)) {
    return refuse(step, "stale-term", "the lease term has passed");
  }
  const removed =
    collectEach(command.Jobs, (it) => collectJob(state, step, state.jobs.get(it.Namespace, it.JobID))) +
    collectEach(command.EvalIDs, (id) => collectEvaluation(state, step, state.evaluations.get(id))) +
    collectAllocations(state, step, command.AllocIDs) +
    collectEach(command.DeploymentIDs, (id) => collectDeployment(state, step, id)) +
    collectEach(command.NodeIDs, (id) => collectNode(state, step, id));
  return done(step, { Removed: removed });
}

/**
 * The allocation has ended, or was stopped before any task ran. Node agents up to 0.2.0 never report an allocation that
 * was already stopped when they first saw it.
 */
export function isCollectable({ logVersion }: Pick<StateView, "logVersion">, allocation: AllocationView): boolean {
  if (allocation.clientTerminal) return true;
  return allocation.terminal && allocation.ClientStatus === "pending" && logSupports(logVersion, "allocationEnds");
}

/** Whether the job may be deleted once it is old: it was stopped or has run to its end, and no version is tagged. */
export function isJobCollectable({ job, versions }: JobView): boolean {
  const isBatch = job.Type === "batch" || job.Type === "sysbatch";
  // A periodic or parameterized job is dead only if it is stopped.
  return job.Status === "dead" && (job.Stop || isBatch) && versions.every((it) => it.VersionTag === undefined);
}

function collectEach<T>(items: readonly T[], collect: (item: T) => boolean): number {
  return items.filter(collect).length;
}

function collectJob(state: State, step: Step, job: JobState | undefined): boolean {
  if (job === undefined || job.job.Status !== "dead" || job.liveAllocations > 0) return false;
  if (logSupports(state.logVersion, "neutralGc") && !isJobCollectable(job)) return false;
  if ([...job.allocations].some((allocation) => !isCollectable(state, allocation))) return false;
  const { Namespace, ID } = job.job;
  const evaluations = evaluationsOf(state, Namespace, ID);
  if (evaluations.some(isOpen)) return false;
  for (const evaluation of evaluations) state.removeEvaluation(step, evaluation);
  if (!logSupports(state.logVersion, "children")) countChild(state, step, job.job, job.job.Status, "");
  state.removeJob(step, job);
  return true;
}

function evaluationsOf(state: State, namespace: string, jobId: string): Evaluation[] {
  const ids = state.evaluations.ofJob(namespace, jobId)?.ids ?? [];
  return [...ids].map((id) => state.evaluations.get(id)).filter((it) => it !== undefined);
}

function collectEvaluation(state: State, step: Step, evaluation: Evaluation | undefined): boolean {
  if (evaluation === undefined || isOpen(evaluation)) return false;
  state.removeEvaluation(step, evaluation);
  return true;
}

function collectAllocations(state: State, step: Step, ids: readonly string[]): number {
  const versions = new Set(ids.flatMap((id) => state.allocations.get(id)?.Job ?? []));
  const removed = collectEach(ids, (id) => collectAllocation(state, step, id));
  for (const job of new Set([...versions].flatMap((it) => state.jobs.of(it) ?? []))) pruneJob(state, step, job);
  return removed;
}

function collectAllocation(state: State, step: Step, id: string): boolean {
  const allocation = state.allocations.get(id);
  if (allocation === undefined || !isCollectable(state, allocation)) return false;
  // An allocation that never started is subtracted from the summary, or it would count as starting for ever.
  state.removeAllocation(step, allocation, allocation.clientTerminal ? "counted" : undefined);
  return true;
}

function collectDeployment(state: State, step: Step, id: string): boolean {
  const entry = state.deployments.get(id);
  if (entry === undefined || entry.active || [...entry.allocations].some((it) => !it.terminal)) return false;
  state.removeDeployment(step, entry);
  return true;
}

function collectNode(state: State, step: Step, id: string): boolean {
  const node = state.nodes.get(id);
  if (node === undefined || node.Status !== "down") return false;
  if ([...state.nodes.allocationsOf(id)].some((allocation) => !allocation.terminal)) return false;
  state.removeNode(step, id);
  return true;
}

/** Deletes evaluations at a user's request, typically to clear a flood of pending ones. */
export function deleteEvaluations(state: State, step: Step, { EvalIDs }: DeleteEvaluations): Outcome {
  if (!state.schedulerConfiguration.PauseEvalBroker) {
    return refuse(step, "refused", "eval broker is enabled; eval broker must be paused to delete evals");
  }
  const found = EvalIDs.map((id) => state.evaluations.get(id)).filter((it) => it !== undefined);
  const deletable = found.filter((evaluation) => !isInUse(state, evaluation));
  for (const evaluation of deletable) {
    state.removeEvaluation(step, evaluation);
    const job = state.jobs.get(evaluation.Namespace, evaluation.JobID);
    if (job !== undefined) state.refreshStatus(step, job);
  }
  return done(step, { Removed: deletable.length });
}

function isInUse(state: State, { ID, Namespace, JobID }: Evaluation): boolean {
  const job = state.jobs.get(Namespace, JobID);
  return [...(job?.allocations ?? [])].some((allocation) => allocation.EvalID === ID && !allocation.terminal);
}

const COUNTS = ["Complete", "Failed", "Running", "Starting", "Lost", "Unknown"] as const;

/** Rebuilds each job's summary from its allocations and children. Garbage-collected allocations no longer count. */
export function reconcileSummaries(state: State, step: Step, _command: ReconcileSummaries): Outcome {
  for (const job of state.jobs.byKey.values()) {
    const summary = state.changeSummary(step, job);
    if (logSupports(state.logVersion, "jobHistory")) {
      // `recount` adds the other groups that have allocations.
      summary.Summary = recordOf(job.job.TaskGroups.map(({ Name }) => [Name, groupSummary(summary, Name)]));
    }
    for (const group of Object.values(summary.Summary)) for (const count of COUNTS) group[count] = 0;
    for (const group of job.job.TaskGroups) groupSummary(summary, group.Name);
    state.recount(step, job);
  }
  return done(step);
}
