// The deployment health of allocations, and each deployment's counts of healthy and unhealthy allocations.
import type { AllocDeploymentStatus } from "@steppe/proto";
import type { State } from "../state.ts";
import type { Step } from "../step.ts";
import type { AllocationState } from "../tables/allocations.ts";
import { amendGroups, deadlineFrom } from "./deployment-lifecycle.ts";

/** The change in a group's counts when allocations turn healthy or unhealthy. */
export interface HealthDelta {
  readonly healthy: number;
  readonly unhealthy: number;
  /** At least one allocation turned healthy, which extends the progress deadline. */
  readonly isProgress: boolean;
}

type HealthReport = Pick<AllocDeploymentStatus, "Healthy" | "Timestamp">;

/** Sets an allocation's health and updates its deployment's counts. Overrides a known health, as only a user may. */
export function overrideHealth(state: State, step: Step, allocation: AllocationState, report: HealthReport): void {
  const delta = recordHealth(state, step, allocation, report);
  if (delta !== undefined) countHealth(state, step, allocation.DeploymentID, [[allocation.TaskGroup, delta]]);
}

/** Sets an allocation's health. Returns the change in counts for the caller to apply, or undefined if there is none. */
export function recordHealth(
  state: State,
  step: Step,
  allocation: AllocationState,
  report: HealthReport,
): HealthDelta | undefined {
  const before = allocation.isHealthy;
  const { Healthy, Timestamp } = report;
  if (Healthy === undefined || Healthy === before) return undefined;
  const health = state.healths.of({ Healthy, Canary: allocation.isCanary, ModifyIndex: step.index });
  allocation.setHealth(health, Timestamp);
  return HEALTH_DELTAS[Number(Healthy)]?.[before === undefined ? 0 : 1];
}

/** Indexed by [the allocation is healthy now][it had the opposite health before]. */
const HEALTH_DELTAS: readonly (readonly HealthDelta[])[] = [
  [
    { healthy: 0, unhealthy: 1, isProgress: false },
    { healthy: -1, unhealthy: 1, isProgress: false },
  ],
  [
    { healthy: 1, unhealthy: 0, isProgress: true },
    { healthy: 1, unhealthy: -1, isProgress: true },
  ],
];

export function countHealth(
  state: State,
  step: Step,
  deploymentId: string,
  groups: Iterable<readonly [name: string, delta: HealthDelta]>,
): void {
  const entry = state.deployments.get(deploymentId);
  if (entry === undefined || !entry.active) return;
  amendGroups(state, step, entry, groups, (group, { healthy, unhealthy, isProgress }) => ({
    HealthyAllocs: group.HealthyAllocs + healthy,
    UnhealthyAllocs: group.UnhealthyAllocs + unhealthy,
    RequireProgressBy: isProgress
      ? Math.max(group.RequireProgressBy, deadlineFrom(group, step.time))
      : group.RequireProgressBy,
  }));
}

/** Sums the health changes of many allocations, so that each deployment is written once. */
export class HealthTally {
  readonly #groups: Map<string, Map<string, HealthDelta>> = new Map();

  add({ DeploymentID, TaskGroup }: AllocationState, delta: HealthDelta): void {
    let groups = this.#groups.get(DeploymentID);
    if (groups === undefined) {
      groups = new Map();
      this.#groups.set(DeploymentID, groups);
    }
    const sum = groups.get(TaskGroup) ?? NOTHING;
    groups.set(TaskGroup, {
      healthy: sum.healthy + delta.healthy,
      unhealthy: sum.unhealthy + delta.unhealthy,
      isProgress: sum.isProgress || delta.isProgress,
    });
  }

  flush(state: State, step: Step): void {
    for (const [deploymentId, groups] of this.#groups) countHealth(state, step, deploymentId, groups);
  }
}

const NOTHING: HealthDelta = { healthy: 0, unhealthy: 0, isProgress: false };
