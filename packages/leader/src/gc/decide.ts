// Finds the objects that garbage collection can delete. Pure: depends only on a state view and the cutoff times.
//
// A job is deleted together with its evaluations, allocations and deployments. Otherwise the scheduler would take a
// finished batch job without allocations for one that never ran.
import type { Evaluation, GarbageJob, Job, Node } from "@steppe/proto";
import { isCollectable, isJobCollectable, isOpen, type JobKey, type JobView, type StateView } from "@steppe/state";
import { hasStickyVolume, neededIds } from "./needed.ts";

/** An object last modified at or before its cutoff, in Unix nanoseconds, is old enough to be collected. */
export interface Cutoffs {
  readonly jobs: number;
  readonly evaluations: number;
  /** Replaces `evaluations` for the evaluations and allocations of batch and sysbatch jobs that still exist. */
  readonly batchEvaluations: number;
  readonly deployments: number;
  readonly nodes: number;
}

export interface Garbage {
  readonly Jobs: GarbageJob[];
  readonly EvalIDs: string[];
  readonly AllocIDs: string[];
  readonly DeploymentIDs: string[];
  readonly NodeIDs: string[];
}

export function noGarbage(): Garbage {
  return { Jobs: [], EvalIDs: [], AllocIDs: [], DeploymentIDs: [], NodeIDs: [] };
}

export type GcView = Pick<
  StateView,
  "jobs" | "evaluations" | "deployments" | "nodes" | "logVersion" | "time" | "timeStep"
>;

/** A stamp in the future was made before the region's time was set back, and counts from then. */
function isOld({ time, timeStep }: GcView, stamp: number, cutoff: number): boolean {
  return (stamp > time ? (timeStep?.Time ?? stamp) : stamp) <= cutoff;
}

/**
 * Scans the whole state, and yields the garbage of one job or node per step, so that the caller can pause between steps.
 * Log entries may be applied during those pauses.
 */
export function* findGarbage(view: GcView, cutoffs: Cutoffs): Generator<Garbage, void> {
  for (const key of keysOf(view)) yield ofJobKey(view, key, cutoffs);
  for (const node of view.nodes.nodes) {
    if (node === undefined) continue;
    yield isNodeGarbage(view, node, cutoffs) ? { ...noGarbage(), NodeIDs: [node.ID] } : noGarbage();
  }
}

/** The keys of all jobs, including purged jobs that still have evaluations. */
function keysOf({ jobs, evaluations }: GcView): Set<JobKey> {
  return new Set([...jobs.byKey.keys(), ...evaluations.byJob.keys()]);
}

function ofJobKey(view: GcView, key: JobKey, cutoffs: Cutoffs): Garbage {
  const job = view.jobs.byKey.get(key);
  const ids = view.evaluations.byJob.get(key)?.ids ?? [];
  const evaluations = [...ids].map((id) => view.evaluations.get(id)).filter((it) => it !== undefined);
  const garbage = noGarbage();
  if (job !== undefined && isJobGarbage(view, job, evaluations, cutoffs.jobs)) {
    garbage.Jobs.push({ Namespace: job.job.Namespace, JobID: job.job.ID });
    return garbage;
  }
  const needed = job === undefined ? new Set<string>() : neededIds(view, job, evaluations);
  const cutoff = cutoffOf(job?.job, cutoffs);
  const mayGo = (it: { ID: string; ModifyTime: number }, before: number) =>
    isOld(view, it.ModifyTime, before) && !needed.has(it.ID);
  for (const allocation of job?.allocations ?? []) {
    if (isCollectable(view, allocation) && mayGo(allocation, cutoff)) garbage.AllocIDs.push(allocation.ID);
    // An allocation that stays keeps its evaluation and its deployment.
    else needed.add(allocation.EvalID).add(allocation.DeploymentID);
  }
  for (const evaluation of evaluations) {
    if (!isOpen(evaluation) && mayGo(evaluation, cutoff)) garbage.EvalIDs.push(evaluation.ID);
  }
  for (const { deployment, active } of (job && view.deployments.ofJob(job.job.Namespace, job.job.ID)?.entries) ?? []) {
    if (!active && mayGo(deployment, cutoffs.deployments)) garbage.DeploymentIDs.push(deployment.ID);
  }
  return garbage;
}

function isJobGarbage(view: GcView, job: JobView, evaluations: readonly Evaluation[], cutoff: number): boolean {
  if (!isJobCollectable(job) || !isOld(view, job.job.SubmitTime, cutoff)) return false;
  if (evaluations.some((it) => isOpen(it) || !isOld(view, it.ModifyTime, cutoff))) return false;
  for (const allocation of job.allocations) {
    if (!isCollectable(view, allocation) || !isOld(view, allocation.ModifyTime, cutoff)) return false;
  }
  return true;
}

function cutoffOf(job: Job | undefined, cutoffs: Cutoffs): number {
  const isBatch = job !== undefined && (job.Type === "batch" || job.Type === "sysbatch");
  return isBatch ? cutoffs.batchEvaluations : cutoffs.evaluations;
}

function isNodeGarbage(view: GcView, node: Node, cutoffs: Cutoffs): boolean {
  if (node.Status !== "down" || !isOld(view, node.StatusUpdatedAt * 1e9, cutoffs.nodes)) return false;
  // An instance waits for the node that has its sticky volume, and would otherwise start on another volume.
  return [...view.nodes.allocationsOf(node.ID)].every((it) => it.terminal && !hasStickyVolume(it));
}
