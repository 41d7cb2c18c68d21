// What tasks may do by themselves, and node agents for the allocations that they run. A task shows an identity that the region
// signed; its node shows its own secret with the allocation's ID, which tasks never see.
import { denied, type Rule, variableName } from "@steppe/access";
import type { AclPolicy } from "@steppe/proto";
import type { AllocationView, StateView } from "@steppe/state";

export interface WorkloadCaller {
  readonly allocation: AllocationView;
  /** Empty: the node asks for all of them. */
  readonly task: string;
  readonly isNode: boolean;
}

/** The allocation, its task and the node's secret. */
const SECRET = /^alloc:([^:/]+)(?:\/(.*))?:([^:]+)$/;

/** Counted from the allocation's last change. */
const AFTER_FAILURE_NS = 24 * 3600e9;

/** Undefined for a secret of another kind. Throws `permission-denied` when the node does not run the allocation. */
export function workloadOfNode(view: StateView, secret: string): WorkloadCaller | undefined {
  const [, allocId = "", task = "", nodeSecret] = SECRET.exec(secret) ?? [];
  if (nodeSecret === undefined) return undefined;
  const allocation = runningAllocation(view, allocId, task);
  if (view.nodes.get(allocation.NodeID)?.SecretID !== nodeSecret) {
    throw denied("the allocation is not running on this node");
  }
  return { allocation, task, isNode: true };
}

/** Throws `permission-denied`: whoever asks for an allocation may do so as long as it runs. */
export function runningAllocation(view: StateView, allocId: string, task: string): AllocationView {
  const allocation = view.allocations.get(allocId);
  if (allocation === undefined || !hasIdentity(view, allocation, task))
    throw denied("the allocation is no longer running");
  return allocation;
}

/**
 * An allocation is reported as failed before its poststop tasks run, so a task keeps its identity until it is dead itself.
 * Only its node can report that, so the node must be ready, and `AFTER_FAILURE_NS` is for one that has forgotten the task.
 * An empty `task` stands for any.
 */
export function hasIdentity(view: StateView, allocation: AllocationView, task: string): boolean {
  if (!allocation.clientTerminal) return true;
  const { ClientStatus, NodeID, ModifyTime, TaskStates } = allocation;
  if (ClientStatus !== "failed" || view.nodes.get(NodeID)?.Status !== "ready") return false;
  if (view.time - ModifyTime > AFTER_FAILURE_NS) return false;
  return Object.entries(TaskStates).some(([name, { State }]) => State !== "dead" && (task === "" || task === name));
}

/** As with Nomad: the variables of its job, its group and itself, each under `nomad/jobs`. */
export function ownRules({ allocation, task }: WorkloadCaller): Rule[] {
  const { Namespace, Job, TaskGroup } = allocation;
  const parts = [Job.ParentID || Job.ID, TaskGroup, ...(task === "" ? [] : [task])];
  const paths = ["nomad/jobs", ...parts.map((_, n) => `nomad/jobs/${parts.slice(0, n + 1).join("/")}`)];
  // A star in a name would stand for the variables of others.
  const exact = paths.filter((path) => !path.includes("*"));
  const rule = { scope: "variables", policy: "", capabilities: ["read", "list"] } as const;
  return exact.map((path) => ({ ...rule, pattern: variableName(Namespace, path) }));
}

/** Whether a policy is written for the job, the group or the task. */
export function isFor({ JobACL: wanted }: AclPolicy, { allocation, task }: WorkloadCaller): boolean {
  if (wanted === undefined || wanted.Namespace !== allocation.Namespace) return false;
  const { Job, TaskGroup } = allocation;
  const given = [wanted.JobID, wanted.Group, wanted.Task];
  return [Job.ParentID || Job.ID, TaskGroup, task].every((name, n) => given[n] === "" || given[n] === name);
}
