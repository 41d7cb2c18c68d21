import type { DeploymentState } from "@steppe/proto";
import type { AllocationView } from "@steppe/state";
import type { GroupChanges } from "./changes.ts";
import { present } from "./disconnect.ts";
import type { GroupOptions, Sorted } from "./group.ts";
import { type GroupRollout, isCanarying } from "./rollout.ts";

/** How fast a group may change in this pass. */
export interface Pace {
  /** The limit on destructive updates. The caller subtracts the pass's other placements from it. */
  readonly destructiveMax: number;
  /** The rollout holds back new allocations. Lost and failed allocations are still replaced. */
  readonly held: boolean;
  /** The group's state in the active or new deployment. */
  readonly state: DeploymentState | undefined;
}

export function paceOf(options: GroupOptions, sorted: Sorted, begun: DeploymentState | undefined): Pace {
  const { group, rollout } = options;
  const state = begun ?? rollout.state;
  if (!rollout.deploys) return { destructiveMax: Number.POSITIVE_INFINITY, held: false, state };
  const held = isHeld(rollout, state);
  const most = (group.Update?.MaxParallel ?? 0) - inFlight(sorted, options);
  return { destructiveMax: held ? 0 : Math.max(0, most), held, state };
}

/** Whether the rollout holds back new allocations: it is paused, has failed, or awaits the promotion of canaries. */
export function isHeld({ deploys, status }: GroupRollout, state: DeploymentState | undefined): boolean {
  return deploys && (isCanarying(state) || status === "paused" || status === "failed");
}

/** Counts the deployment's allocations that are not healthy yet. Infinity if any is unhealthy, which halts updates. */
function inFlight(sorted: Sorted, options: GroupOptions): number {
  // Migrating allocations are excluded, because their replacements count among this pass's placements.
  const part = present({ ...sorted, migrate: [] }).filter((it) => isPart(it, options));
  if (part.some((it) => it.isHealthy === false)) return Number.POSITIVE_INFINITY;
  return part.filter((it) => !isHealthy(it)).length;
}

/** Whether the deployment has no changes left for the group, and all its allocations in the group are healthy. */
export function isComplete(
  { wanted, inPlace, later, heldBack }: Pick<GroupChanges, "wanted" | "inPlace" | "later" | "heldBack">,
  sorted: readonly Sorted[],
  options: GroupOptions,
): boolean {
  const { state, status } = options.rollout;
  if (state === undefined || status !== "running" || isCanarying(state)) return false;
  if (wanted.some((it) => !it.extra) || inPlace.length + later.length + heldBack > 0) return false;
  const counts = (it: AllocationView) => options.failover !== undefined || isPart(it, options);
  if (sorted.some(({ wait, spent }) => wait.length > 0 || spent.some(counts))) return false;
  if (state.HealthyAllocs < Math.max(state.DesiredTotal, state.DesiredCanaries)) return false;
  return sorted.every((it) => present(it).every((one) => !isPart(one, options) || isHealthy(one)));
}

function isPart({ DeploymentID }: AllocationView, { rollout }: GroupOptions): boolean {
  return rollout.deploymentId !== "" && DeploymentID === rollout.deploymentId;
}

function isHealthy(allocation: AllocationView): boolean {
  return allocation.isHealthy === true;
}
