// The one definition of a healthy instance. Failover reports, job status and lookups all decide from it. Pure.
//
// `min_healthy_time` counts from a task's last start, which the node reports by its own clock. The servers' times bound
// that report: no start is earlier than the allocation's creation, or later than its last change. The creation is a poor
// bound for a restart, so `CLOCK_LAG_MAX` is added to a restart's time, and a smaller lag cannot shorten the wait. A first
// start long after the creation has no such margin: it counts as healthy early, by as much as the node's clock lags.

import type { NodeLiveness } from "@steppe/control";
import { MILLISECOND, own, SECOND } from "@steppe/model";
import type { ServiceRegistration, Task, TaskGroup } from "@steppe/proto";
import { type AllocationView, failingServicesOf, groupOf, type StateView } from "@steppe/state";

/** A heartbeat wakes no blocking query, so one that waits for it looks this often. */
const HEARTBEAT_POLL = SECOND;
/** The log has no lower bound for a restart, so a node's clock is assumed to lag by up to this much. */
const CLOCK_LAG_MAX = 60 * SECOND;

/** What health depends on that is not in the state. Make one for all the jobs that are judged at one moment. */
export interface Observation {
  /** This server's clock, in Unix nanoseconds. */
  readonly now: number;
  readonly nodes: NodeLiveness;
}

/** `starting`: on its first start, and healthy but for `min_healthy_time` or its deployment's verdict. */
export type Health = "healthy" | "starting" | "unhealthy";

export function healthOf(view: StateView, allocation: AllocationView, observation: Observation): Health {
  if (!observation.nodes.isHeard(allocation.NodeID)) return "unhealthy";
  const until = observedUntil(allocation, observation);
  const from = healthyFrom(view, allocation, until);
  if (from === undefined) return "unhealthy";
  if (from <= until) return "healthy";
  return restartsOf(allocation) === 0 ? "starting" : "unhealthy";
}

/** When the first of the allocations may become healthy without a write, in Unix nanoseconds; infinite if none will. */
export function nextHealthChange(
  view: StateView,
  allocations: Iterable<AllocationView>,
  observation: Observation,
): number {
  let next = Infinity;
  for (const allocation of allocations) {
    const until = observedUntil(allocation, observation);
    const from = healthyFrom(view, allocation, until) ?? -Infinity;
    if (from > until) next = Math.min(next, from > observation.now ? from : observation.now + HEARTBEAT_POLL);
  }
  return next;
}

/**
 * Until when the allocation is taken to have run. No news is good news, except from one that keeps failing: if its node
 * dies between two crashes, the silence would pass for health.
 */
function observedUntil(allocation: AllocationView, { now, nodes }: Observation): number {
  return restartsOf(allocation) > 1 ? now - nodes.heardAgoMs(allocation.NodeID) * MILLISECOND : now;
}

/** Whether the service's own checks pass. Traffic does not wait for `min_healthy_time`: an instance proves itself by serving. */
export function isPassing(view: StateView, { ID, AllocID }: ServiceRegistration): boolean {
  return !failingServicesOf(view, view.allocations.get(AllocID)).has(ID);
}

/**
 * A node that is neither heard nor silent keeps the traffic that it has, so that a server's restart changes no template.
 * `onlyHeard` is for a caller that would move its traffic here from another region.
 */
export function mayGetTraffic(nodes: NodeLiveness, nodeId: string, onlyHeard: boolean): boolean {
  return onlyHeard ? nodes.isHeard(nodeId) : !nodes.isSilent(nodeId);
}

/**
 * From when the allocation is healthy if its node is heard and the state stays as it is. Infinite while a verdict is
 * awaited, and undefined if it does not run well.
 */
function healthyFrom(view: StateView, allocation: AllocationView, now: number): number | undefined {
  const { Job, ClientStatus, FailingChecks, DeploymentID } = allocation;
  const group = groupOf(Job, allocation.TaskGroup);
  if (group === undefined || ClientStatus !== "running" || FailingChecks?.Unhealthy) return undefined;
  const isService = Job.Type === "service";
  if ((isService || Job.Type === "system") && !runsAllTasks(allocation, group)) return undefined;

  // Outside a deployment, the node's verdict follows the `migrate` block, which is for drains.
  const verdict = DeploymentID === "" ? undefined : allocation.isHealthy;
  const isJudged = view.deployments.get(DeploymentID)?.active === true;
  // An instance that missed its deadline may recover, but an operator's verdict stands.
  if (verdict === false && (isJudged || group.Update?.HealthCheck === "manual")) return undefined;
  if (verdict === undefined && isJudged) return Infinity;
  if (!isService) return 0;
  const minHealthyTime = group.Update?.MinHealthyTime ?? 0;
  // Most have not changed for long, and their tasks' times need not be unpacked.
  if (allocation.ModifyTime + minHealthyTime <= now) return 0;

  const startedAt = lastStartOf(allocation, group);
  // A verdict is about one run. A start after the node's reboot is a new run, although it counts as no restart.
  if (verdict && startedAt <= (allocation.DeploymentStatus?.Timestamp ?? 0)) return 0;
  // The node's clock may be wrong. The log's times say between which moments the start must have been.
  const earliest = hasRestarted(allocation) ? startedAt + CLOCK_LAG_MAX : allocation.CreateTime;
  const bounded = Math.min(Math.max(startedAt, earliest), allocation.ModifyTime);
  return bounded + minHealthyTime;
}

/** An allocation is `running` as long as any of its tasks is. */
function runsAllTasks({ TaskForms }: AllocationView, { Tasks }: TaskGroup): boolean {
  return Tasks.every((task) => !isLongRunning(task) || own(TaskForms, task.Name)?.State === "running");
}

function lastStartOf({ TaskStates }: AllocationView, { Tasks }: TaskGroup): number {
  return Math.max(...Tasks.filter(isLongRunning).map(({ Name }) => own(TaskStates, Name)?.StartedAt ?? 0));
}

/** Main tasks and sidecars. */
function isLongRunning({ Lifecycle }: Task): boolean {
  return !Lifecycle?.Hook || (Lifecycle.Sidecar && Lifecycle.Hook !== "poststop");
}

function hasRestarted({ TaskForms }: AllocationView): boolean {
  return Object.values(TaskForms).some(({ Restarts }) => Restarts > 0);
}

/** Of any of its tasks, and of the allocations that it replaces. */
function restartsOf({ TaskForms, RescheduleTracker }: AllocationView): number {
  const restarts = Object.values(TaskForms).map(({ Restarts }) => Restarts);
  return Math.max(0, ...restarts) + (RescheduleTracker?.Events.length ?? 0);
}
