// The single definition of a healthy instance. Failover reports, job status and lookups all decide from it. Pure.
//
// `min_healthy_time` counts from a task's last start, which the node reports by its own clock. The servers' times bound
// that report: no start is earlier than the allocation's creation, or later than its last change. The creation is a
// poor bound for a restart, so `CLOCK_LAG_MAX` is added to a restart's time, and a smaller lag cannot shorten the wait.
// A first start long after the creation has no such margin: it counts as healthy early, by as much as the node's clock
// lags.

import type { NodeLiveness } from "@steppe/control";
import { MILLISECOND, own, SECOND } from "@steppe/model";
import type { ServiceRegistration, Task, TaskGroup } from "@steppe/proto";
import { type AllocationView, failingServicesOf, groupOf, type StateView } from "@steppe/state";

/** Heartbeats do not wake blocking queries, so a query that depends on a heartbeat polls at this interval. */
const HEARTBEAT_POLL = SECOND;
/** The log has no lower bound for a restart, so a node's clock is assumed to lag by up to this much. */
const CLOCK_LAG_MAX = 60 * SECOND;

/** The inputs to health that are not in the replicated state. Share one object among all jobs evaluated together. */
export interface Observation {
  /** This server's clock, in Unix nanoseconds. */
  readonly now: number;
  readonly nodes: NodeLiveness;
}

/** `starting` means never restarted, and waiting only for `min_healthy_time` or for the deployment's health result. */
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
 * The time up to which the allocation is assumed to have run: now, or its node's last heartbeat if it keeps restarting.
 * Otherwise a node that died between two crashes would make the allocation look healthy.
 */
function observedUntil(allocation: AllocationView, { now, nodes }: Observation): number {
  return restartsOf(allocation) > 1 ? now - nodes.heardAgoMs(allocation.NodeID) * MILLISECOND : now;
}

/** Whether the service's own checks pass. Unlike failover, traffic does not wait for `min_healthy_time`. */
export function isPassing(view: StateView, { ID, AllocID }: ServiceRegistration): boolean {
  return !failingServicesOf(view, view.allocations.get(AllocID)).has(ID);
}

/**
 * A node of unknown liveness keeps its traffic, so that a server restart changes no template. `onlyHeard` requires a
 * recent heartbeat, for callers that would move traffic here from another region.
 */
export function mayGetTraffic(nodes: NodeLiveness, nodeId: string, onlyHeard: boolean): boolean {
  return onlyHeard ? nodes.isHeard(nodeId) : !nodes.isSilent(nodeId);
}

/**
 * When the allocation becomes healthy, assuming a live node and no change of state. Infinite while its deployment's
 * health result is pending, and undefined if the allocation is not running or is unhealthy.
 */
function healthyFrom(view: StateView, allocation: AllocationView, now: number): number | undefined {
  const { Job, ClientStatus, FailingChecks, DeploymentID } = allocation;
  const group = groupOf(Job, allocation.TaskGroup);
  if (group === undefined || ClientStatus !== "running" || FailingChecks?.Unhealthy) return undefined;
  const isService = Job.Type === "service";
  if ((isService || Job.Type === "system") && !runsAllTasks(allocation, group)) return undefined;

  // Ignore the node's health result outside a deployment: it then follows the `migrate` block, which is for drains.
  const verdict = DeploymentID === "" ? undefined : allocation.isHealthy;
  const isJudged = view.deployments.get(DeploymentID)?.active === true;
  // An instance that missed its health deadline may recover after the deployment, but a manual result is final.
  if (verdict === false && (isJudged || group.Update?.HealthCheck === "manual")) return undefined;
  if (verdict === undefined && isJudged) return Infinity;
  if (!isService) return 0;
  const minHealthyTime = group.Update?.MinHealthyTime ?? 0;
  // Fast path: most allocations have not changed recently, so their task states need not be decoded.
  if (allocation.ModifyTime + minHealthyTime <= now) return 0;

  const startedAt = lastStartOf(allocation, group);
  // A health result covers only one run. A start after a node reboot is a new run, though not counted as a restart.
  if (verdict && startedAt <= (allocation.DeploymentStatus?.Timestamp ?? 0)) return 0;
  // The node's clock may be wrong, so clamp the start time with timestamps from the log.
  const earliest = hasRestarted(allocation) ? startedAt + CLOCK_LAG_MAX : allocation.CreateTime;
  const bounded = Math.min(Math.max(startedAt, earliest), allocation.ModifyTime);
  return bounded + minHealthyTime;
}

/** Checks each task, because an allocation's status is `running` as long as any one of its tasks runs. */
function runsAllTasks({ TaskForms }: AllocationView, { Tasks }: TaskGroup): boolean {
  return Tasks.every((task) => !isLongRunning(task) || own(TaskForms, task.Name)?.State === "running");
}

function lastStartOf({ TaskStates }: AllocationView, { Tasks }: TaskGroup): number {
  return Math.max(...Tasks.filter(isLongRunning).map(({ Name }) => own(TaskStates, Name)?.StartedAt ?? 0));
}

/** True for main tasks and sidecars. */
function isLongRunning({ Lifecycle }: Task): boolean {
  return !Lifecycle?.Hook || (Lifecycle.Sidecar && Lifecycle.Hook !== "poststop");
}

function hasRestarted({ TaskForms }: AllocationView): boolean {
  return Object.values(TaskForms).some(({ Restarts }) => Restarts > 0);
}

/** The highest restart count among the allocation's tasks, plus the number of times that it was rescheduled. */
function restartsOf({ TaskForms, RescheduleTracker }: AllocationView): number {
  const restarts = Object.values(TaskForms).map(({ Restarts }) => Restarts);
  return Math.max(0, ...restarts) + (RescheduleTracker?.Events.length ?? 0);
}
