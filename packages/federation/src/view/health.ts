// The single definition of a healthy instance. Failover reports, job status and lookups all decide from it. Pure. An
// instance is healthy if it runs with passing checks (in a service job, for `min_healthy_time`: see
// `state/src/steady.ts`), its node sends heartbeats, and its deployment, if still active, has marked it healthy.

import { MILLISECOND, SECOND } from "@steppe/model";
import type { ServiceRegistration } from "@steppe/proto";
import type { NodeLiveness } from "@steppe/server";
import { type AllocationView, failingServicesOf, type StateView, steadyFrom } from "@steppe/state";

/** Heartbeats do not wake blocking queries, so a query that depends on a heartbeat polls at this interval. */
const HEARTBEAT_POLL = SECOND;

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

/**
 * When the first of the allocations may become healthy with no change of state, as when `min_healthy_time` passes, in
 * Unix nanoseconds; infinite if none will.
 */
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
 * Whether lookups of passing services may return the node's instances. A node of unknown liveness, as after a server
 * restart, is included, so that the restart changes no rendered template. `onlyHeard` requires a recent heartbeat, for
 * callers that would move traffic here from another region.
 */
export function mayGetTraffic(nodes: NodeLiveness, nodeId: string, onlyHeard: boolean): boolean {
  return onlyHeard ? nodes.isHeard(nodeId) : !nodes.isSilent(nodeId);
}

/**
 * When the allocation becomes healthy, assuming a live node and no change of state. Infinite while its deployment's
 * health result is pending, and undefined if the allocation is not running or is unhealthy.
 */
function healthyFrom(view: StateView, allocation: AllocationView, now: number): number | undefined {
  const from = steadyFrom(allocation, now);
  const isJudged = view.deployments.get(allocation.DeploymentID)?.active;
  if (from === undefined || !isJudged || allocation.isHealthy) return from;
  return allocation.isHealthy === undefined ? Infinity : undefined;
}

/** The highest restart count among the allocation's tasks, plus the number of times that it was rescheduled. */
function restartsOf({ TaskForms, RescheduleTracker }: AllocationView): number {
  const restarts = Object.values(TaskForms).map(({ Restarts }) => Restarts);
  return Math.max(0, ...restarts) + (RescheduleTracker?.Events.length ?? 0);
}
