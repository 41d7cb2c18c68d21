// The deployment health of allocations, and each deployment's counts of healthy and unhealthy allocations.
import type { AllocDeploymentStatus } from "@steppe/proto";
import type { State } from "../state.ts";
import type { Step } from "../step.ts";
import type { AllocationState } from "../tables/allocations.ts";
import { amendGroups, deadlineFrom } from "./deployment-course.ts";

/** The change in a group's counts when allocations turn healthy or unhealthy. */
export interface Turned {
  readonly healthy: number;
  readonly unhealthy: number;
  /** At least one allocation turned healthy, which extends the progress deadline. */
  readonly isProgress: boolean;
}

type Said = Pick<AllocDeploymentStatus, "Healthy" | "Timestamp">;

/** Sets an allocation's health and updates its deployment's counts. Overrides a known health, as only a user may. */
export function takeHealth(state: State, step: Step, allocation: AllocationState, said: Said): void {
  const turned = judge(state, step, allocation, said);
  if (turned !== undefined) countHealth(state, step, allocation.DeploymentID, [[allocation.TaskGroup, turned]]);
}

/** Sets an allocation's health. Returns the change in counts for the caller to apply, or undefined if there is none. */
export function judge(state: State, step: Step, allocation: AllocationState, said: Said): Turned | undefined {
  const before = allocation.isHealthy;
  const { Healthy, Timestamp } = said;
  if (Healthy === undefined || Healthy === before) return undefined;
  const health = state.healths.of({ Healthy, Canary: allocation.isCanary, ModifyIndex: step.index });
  allocation.fare(health, Timestamp);
  return TURNED[Number(Healthy)]?.[before === undefined ? 0 : 1];
}

/** Indexed by [the allocation is healthy now][it had the opposite health before]. */
const TURNED: readonly (readonly Turned[])[] = [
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
  groups: Iterable<readonly [name: string, turned: Turned]>,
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
  readonly #groups: Map<string, Map<string, Turned>> = new Map();

  add({ DeploymentID, TaskGroup }: AllocationState, turned: Turned): void {
    let groups = this.#groups.get(DeploymentID);
    if (groups === undefined) {
      groups = new Map();
      this.#groups.set(DeploymentID, groups);
    }
    const so = groups.get(TaskGroup) ?? NOTHING;
    groups.set(TaskGroup, {
      healthy: so.healthy + turned.healthy,
      unhealthy: so.unhealthy + turned.unhealthy,
      isProgress: so.isProgress || turned.isProgress,
    });
  }

  settle(state: State, step: Step): void {
    for (const [deploymentId, groups] of this.#groups) countHealth(state, step, deploymentId, groups);
  }
}

const NOTHING: Turned = { healthy: 0, unhealthy: 0, isProgress: false };
