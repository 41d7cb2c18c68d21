// The closed lists of states, and which of them are final. The texts are the API's own.
import type { Allocation, Evaluation, TaskState } from "@steppe/proto";

export const JOB_TYPES = ["service", "batch", "system", "sysbatch"] as const;
export type JobType = (typeof JOB_TYPES)[number];

/** The scheduler makes deployments for these job types, so nodes must report their health. */
export function hasDeployments(jobType: string): boolean {
  return jobType === "service" || jobType === "system";
}

export const JOB_STATUSES = ["pending", "running", "dead"] as const;
export type JobStatus = (typeof JOB_STATUSES)[number];

export const EVALUATION_STATUSES = ["blocked", "pending", "complete", "failed", "canceled"] as const;

/** What the servers want of an allocation. */
export const DESIRED_STATUSES = ["run", "stop", "evict"] as const;
export type DesiredStatus = (typeof DESIRED_STATUSES)[number];

/** What the node last reported of an allocation. */
export const CLIENT_STATUSES = ["pending", "running", "complete", "failed", "lost", "unknown"] as const;
export type ClientStatus = (typeof CLIENT_STATUSES)[number];

export const NODE_ELIGIBILITIES = ["eligible", "ineligible"] as const;
export type NodeEligibility = (typeof NODE_ELIGIBILITIES)[number];

/** Why an evaluation was made. */
export const TRIGGERS = [
  "job-register",
  "job-deregister",
  "periodic-job",
  "node-drain",
  "node-update",
  "alloc-stop",
  "scheduled",
  "rolling-update",
  "deployment-watcher",
  "failed-follow-up",
  "max-plan-attempts",
  "alloc-failure",
  "queued-allocs",
  "preemption",
  "job-scaling",
  "max-disconnect-timeout",
  "reconnect",
  "alloc-reschedule",
  "region-failover",
] as const;

/** The node will report nothing more of it. */
export function isClientTerminal(allocation: Pick<Allocation, "ClientStatus">): boolean {
  const { ClientStatus } = allocation;
  return ClientStatus === "complete" || ClientStatus === "failed" || ClientStatus === "lost";
}

/** Told to stop. The node may still be stopping it. */
export function isServerTerminal(allocation: Pick<Allocation, "DesiredStatus">): boolean {
  return allocation.DesiredStatus === "stop" || allocation.DesiredStatus === "evict";
}

/** Over, or told to be. */
export function isTerminalAllocation(allocation: Pick<Allocation, "DesiredStatus" | "ClientStatus">): boolean {
  return isServerTerminal(allocation) || isClientTerminal(allocation);
}

/** Never to be processed again. A blocked evaluation is neither terminal nor in the broker. */
export function isTerminalEvaluation(evaluation: Pick<Evaluation, "Status">): boolean {
  const { Status } = evaluation;
  return Status === "complete" || Status === "failed" || Status === "canceled";
}

/** May still change what runs. */
export function isActiveDeployment(deployment: { readonly Status: string }): boolean {
  return ["initializing", "running", "paused", "blocked", "unblocking", "pending"].includes(deployment.Status);
}

/** The kill reason of tasks whose node stops them although the servers want them to run. Servers match this text. */
export const STOPPED_BY_NODE = "Stopped by the node agent, which was cut off from the servers or shut down";

/** Its tasks did not end by themselves, so `complete` does not mean that their work is done. */
export function wasStoppedByNode(allocation: {
  readonly ClientStatus: string;
  readonly TaskForms: Readonly<Record<string, TaskState>>;
}): boolean {
  // Both events: an agent of an earlier release that restarts in the middle of the kill lets the task run on.
  const wasKilled = ({ Events }: TaskState) =>
    Events.some(({ KillReason }) => KillReason === STOPPED_BY_NODE) && Events.some(({ Type }) => Type === "Killed");
  return allocation.ClientStatus === "complete" && Object.values(allocation.TaskForms).some(wasKilled);
}

/** Every task ended well. False when the node has not reported any task yet. */
export function ranSuccessfully(allocation: { readonly TaskStates: Readonly<Record<string, TaskState>> }): boolean {
  const states = Object.values(allocation.TaskStates);
  return states.length > 0 && states.every((state) => state.State === "dead" && !state.Failed);
}
