// The permissions of tasks, and of node agents acting for their allocations. A task presents an identity that the
// region signed. A node agent presents the allocation's ID with the node's secret, which tasks never see.

import { denied, type Rule, variableName } from "@steppe/access";
import { ageOf } from "@steppe/model";
import type { AclPolicy } from "@steppe/proto";
import type { AllocationView, StateView } from "@steppe/state";

export interface WorkloadCaller {
  readonly allocation: AllocationView;
  /** Empty if the node agent acts for the whole allocation. */
  readonly task: string;
  readonly isNode: boolean;
}

/** `alloc:<allocation ID>[/<task>]:<node secret>` */
const SECRET = /^alloc:([^:/]+)(?:\/(.*))?:([^:]+)$/;

/** The longest that a failed allocation's tasks keep their identities, counted from the allocation's last change. */
const AFTER_FAILURE_NS = 24 * 3600e9;

/**
 * The workload that a node agent acts for. Undefined if `secret` does not match `SECRET`, as with an ACL token. Throws
 * `permission-denied` when the node does not run the allocation.
 */
export function workloadOfNode(view: StateView, secret: string): WorkloadCaller | undefined {
  const [, allocId = "", task = "", nodeSecret] = SECRET.exec(secret) ?? [];
  if (nodeSecret === undefined) return undefined;
  const allocation = runningAllocation(view, allocId, task);
  if (view.nodes.get(allocation.NodeID)?.SecretID !== nodeSecret) {
    throw denied("the allocation is not running on this node");
  }
  return { allocation, task, isNode: true };
}

/** Throws `permission-denied` once the allocation has stopped running, which ends its workloads' access. */
export function runningAllocation(view: StateView, allocId: string, task: string): AllocationView {
  const allocation = view.allocations.get(allocId);
  if (allocation === undefined || !hasIdentity(view, allocation, task))
    throw denied("the allocation is no longer running");
  return allocation;
}

/**
 * An allocation is reported as failed before its poststop tasks run, so a task keeps its identity until the task is
 * dead. Only the node can report a task's death, so the identity also ends if the node is not ready, or after
 * `AFTER_FAILURE_NS` in case the node has forgotten the task. An empty `task` means any task.
 */
export function hasIdentity(view: StateView, allocation: AllocationView, task: string): boolean {
  if (!allocation.clientTerminal) return true;
  const { ClientStatus, NodeID, ModifyTime, TaskStates } = allocation;
  if (ClientStatus !== "failed" || view.nodes.get(NodeID)?.Status !== "ready") return false;
  if (ageOf(ModifyTime, view.time) > AFTER_FAILURE_NS) return false;
  return Object.entries(TaskStates).some(([name, { State }]) => State !== "dead" && (task === "" || task === name));
}

/** As in Nomad, a task may read the variables of its job, its group and itself, under `nomad/jobs`. */
export function ownRules({ allocation, task }: WorkloadCaller): Rule[] {
  const { Namespace, Job, TaskGroup } = allocation;
  const parts = [Job.ParentID || Job.ID, TaskGroup, ...(task === "" ? [] : [task])];
  const paths = ["nomad/jobs", ...parts.map((_, n) => `nomad/jobs/${parts.slice(0, n + 1).join("/")}`)];
  // A `*` in a name would act as a wildcard, and match the variables of other workloads.
  const exact = paths.filter((path) => !path.includes("*"));
  const rule = { scope: "variables", policy: "", capabilities: ["read", "list"] } as const;
  return exact.map((path) => ({ ...rule, pattern: variableName(Namespace, path) }));
}

/** Whether the policy is attached to the workload's job, group or task. */
export function isFor({ JobACL: wanted }: AclPolicy, { allocation, task }: WorkloadCaller): boolean {
  if (wanted === undefined || wanted.Namespace !== allocation.Namespace) return false;
  const { Job, TaskGroup } = allocation;
  const given = [wanted.JobID, wanted.Group, wanted.Task];
  return [Job.ParentID || Job.ID, TaskGroup, task].every((name, n) => given[n] === "" || given[n] === name);
}
