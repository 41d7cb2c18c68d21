// Finds the objects that garbage collection can delete. Pure: depends only on a state view and the cutoff times.
import { hasDeployments, isRegionalJob } from "@steppe/model";
import type { Deployment, Evaluation, GarbageJob, Job, Node } from "@steppe/proto";
import {
  type AllocationView,
  deploysRegistration,
  groupOf,
  isCollectable,
  isJobCollectable,
  isOpen,
  type JobView,
  type StateView,
} from "@steppe/state";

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

export type GcView = Pick<StateView, "jobs" | "evaluations" | "deployments" | "nodes" | "logVersion">;

/**
 * Scans the whole state, and yields the garbage of one job, deployment or node per step, so that the caller can pause
 * between steps. Log entries may be applied during those pauses.
 */
export function* findGarbage(view: GcView, cutoffs: Cutoffs): Generator<Garbage, void> {
  for (const key of keysOf(view)) yield ofJobKey(view, key, cutoffs);
  for (const { deployment, active, allocations } of view.deployments.byId.values()) {
    const isGarbage =
      !active && deployment.ModifyTime <= cutoffs.deployments && ![...allocations].some((it) => !it.terminal);
    yield isGarbage && !decidesRollout(view, deployment)
      ? { ...noGarbage(), DeploymentIDs: [deployment.ID] }
      : noGarbage();
  }
  for (const node of view.nodes.nodes) {
    if (node === undefined) continue;
    yield isNodeGarbage(view, node, cutoffs) ? { ...noGarbage(), NodeIDs: [node.ID] } : noGarbage();
  }
}

/**
 * Whether the scheduler reads the deployment to learn how a rollout has ended. If the deployment were deleted, the next
 * evaluation would restart that version's rollout, even if the rollout had failed.
 */
function decidesRollout({ jobs, deployments }: GcView, deployment: Deployment): boolean {
  const { Namespace, JobID, JobVersion, JobCreateIndex } = deployment;
  if (deployments.latest(Namespace, JobID)?.deployment === deployment) return true;
  const entry = jobs.get(Namespace, JobID);
  if (entry?.job.CreateIndex !== JobCreateIndex || !isRegionalJob(entry.job) || !hasDeployments(entry.job.Type))
    return false;
  if (entry.job.Version === JobVersion) return true;
  // Scaling creates a newer job version. The last failed deployment is then the only record that the rollout of the
  // job's newest multiregion registration failed in the local region.
  const all = [...(deployments.ofJob(Namespace, JobID)?.entries ?? [])].map((it) => it.deployment);
  return (
    entry.job.Rollout === entry.rollout &&
    deployment === all.findLast((it) => it.Status === "failed" && deploysRegistration(entry, it))
  );
}

/** The keys of all jobs, including purged jobs that still have evaluations. */
function keysOf({ jobs, evaluations }: GcView): Set<string> {
  return new Set([...jobs.byKey.keys(), ...evaluations.byJob.keys()]);
}

function ofJobKey(view: GcView, key: string, cutoffs: Cutoffs): Garbage {
  const job = view.jobs.byKey.get(key);
  const ids = view.evaluations.byJob.get(key)?.ids ?? [];
  const evaluations = [...ids].map((id) => view.evaluations.get(id)).filter((it) => it !== undefined);
  const garbage = noGarbage();
  if (job !== undefined && isJobGarbage(view, job, evaluations, cutoffs.jobs)) {
    garbage.Jobs.push({ Namespace: job.job.Namespace, JobID: job.job.ID });
    return garbage;
  }
  const needed = new Set<string>();
  for (const allocation of job?.allocations ?? []) {
    if (isAllocationGarbage(view, allocation, job?.job, cutoffs)) garbage.AllocIDs.push(allocation.ID);
    else needed.add(allocation.EvalID);
  }
  for (const evaluation of evaluations) {
    const isNeeded = needed.has(evaluation.ID) || isOpen(evaluation);
    if (!isNeeded && evaluation.ModifyTime <= cutoffOf(job?.job, cutoffs)) garbage.EvalIDs.push(evaluation.ID);
  }
  return garbage;
}

function isJobGarbage(view: GcView, job: JobView, evaluations: readonly Evaluation[], cutoff: number): boolean {
  if (!isJobCollectable(job) || job.job.SubmitTime > cutoff) return false;
  if (evaluations.some((it) => isOpen(it) || it.ModifyTime > cutoff)) return false;
  for (const allocation of job.allocations) {
    if (!isCollectable(view, allocation) || allocation.ModifyTime > cutoff) return false;
  }
  return true;
}

/**
 * False for the terminal allocations that the scheduler still needs: a completed batch allocation prevents a second
 * run, and a failed allocation may have yet to be replaced.
 */
function isAllocationGarbage(
  view: GcView,
  allocation: AllocationView,
  job: Job | undefined,
  cutoffs: Cutoffs,
): boolean {
  if (!isCollectable(view, allocation) || allocation.ModifyTime > cutoffOf(job, cutoffs)) return false;
  if (job === undefined || job.Stop) return true;
  if (job.Type === "batch" || job.Type === "sysbatch") return allocation.Job.Version < job.Version;
  if (allocation.DesiredStatus !== "run" || allocation.NextAllocation !== "") return true;
  // No replacement will follow if the task group was removed, or if the job is a system job and the node is gone.
  if (groupOf(job, allocation.TaskGroup) === undefined) return true;
  if (job.Type === "system" && view.nodes.get(allocation.NodeID) === undefined) return true;
  return allocation.ClientStatus === "complete" || allocation.ClientStatus === "lost";
}

function cutoffOf(job: Job | undefined, cutoffs: Cutoffs): number {
  const isBatch = job !== undefined && (job.Type === "batch" || job.Type === "sysbatch");
  return isBatch ? cutoffs.batchEvaluations : cutoffs.evaluations;
}

function isNodeGarbage(view: GcView, node: Node, cutoffs: Cutoffs): boolean {
  if (node.Status !== "down" || node.StatusUpdatedAt * 1e9 > cutoffs.nodes) return false;
  for (const allocation of view.nodes.allocationsOf(node.ID)) if (!allocation.terminal) return false;
  return true;
}
