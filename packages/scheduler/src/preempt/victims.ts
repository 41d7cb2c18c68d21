import { type AllocationView, type Ask, groupOf } from "@steppe/state";
import type { NodeFit } from "./node-fit.ts";

/** Penalty for each victim beyond its group's `migrate.max_parallel`, chosen to outweigh resource distances. */
const PARALLEL_PENALTY = 50;

/** Penalty that ranks a candidate without ports, devices or cores behind the others when only those are missing. */
const NO_CLAIMS = 10;

/**
 * Chooses the candidates to evict from a node so that an allocation fits. Victims are added from the lowest priority
 * up; within a priority, the candidate whose resources are closest to the remaining shortage goes first. Victims that
 * turn out to be unnecessary are then dropped, highest priority first.
 *
 * Returns undefined if evicting all candidates is not enough. Leaves `nodeFit` unchanged.
 */
export function chooseVictims(
  nodeFit: NodeFit,
  slot: number,
  candidates: readonly AllocationView[],
  evictedOf: (allocation: AllocationView) => number,
): readonly AllocationView[] | undefined {
  const chosen: AllocationView[] = [];
  for (const level of byPriority(candidates)) {
    while (level.length > 0 && !nodeFit.fits(slot)) {
      const [victim] = level.splice(closest(level, nodeFit.shortage(slot), evictedOf, chosen), 1) as [AllocationView];
      chosen.push(victim);
      nodeFit.free(slot, victim);
    }
  }
  const enough = nodeFit.fits(slot);
  const needed = enough ? withoutSpare(nodeFit, slot, chosen) : chosen;
  for (const victim of needed) nodeFit.restore(slot, victim);
  return enough ? needed : undefined;
}

/**
 * Groups by priority, lowest first. Allocations that are stopping anyway come before all others. Each level is sorted
 * by ID, so the state's iteration order does not matter.
 */
function byPriority(candidates: readonly AllocationView[]): AllocationView[][] {
  const levels = Map.groupBy(candidates, ({ Job, isStopping }) => (isStopping ? 0 : Job.Priority));
  return [...levels].sort(([a], [b]) => a - b).map(([, level]) => level.sort(byId));
}

function closest(
  level: readonly AllocationView[],
  shortage: Omit<Ask, "cores">,
  evictedOf: (allocation: AllocationView) => number,
  chosen: readonly AllocationView[],
): number {
  const lacksClaims = shortage.cpu === 0 && shortage.memoryMb === 0 && shortage.diskMb === 0;
  let best = 0;
  let bestDistance = Number.POSITIVE_INFINITY;
  level.forEach((allocation, i) => {
    const siblings = chosen.filter((it) => it.Job === allocation.Job && it.TaskGroup === allocation.TaskGroup).length;
    const useless = lacksClaims && allocation.Claims === undefined ? NO_CLAIMS : 0;
    const distance = distanceTo(shortage, allocation.Ask) + penalty(allocation, evictedOf(allocation) + siblings);
    if (distance + useless >= bestDistance) return;
    best = i;
    bestDistance = distance + useless;
  });
  return best;
}

/** Euclidean distance, with each resource relative to its shortage. Resources without a shortage are ignored. */
function distanceTo(shortage: Omit<Ask, "cores">, has: Omit<Ask, "cores">): number {
  const part = (lacks: number, gives: number) => (lacks > 0 ? ((lacks - gives) / lacks) ** 2 : 0);
  return Math.sqrt(
    part(shortage.cpu, has.cpu) + part(shortage.memoryMb, has.memoryMb) + part(shortage.diskMb, has.diskMb),
  );
}

function penalty({ Job, TaskGroup }: AllocationView, evicted: number): number {
  const parallel = groupOf(Job, TaskGroup)?.Migrate?.MaxParallel ?? 0;
  return parallel > 0 && evicted >= parallel ? (evicted + 1 - parallel) * PARALLEL_PENALTY : 0;
}

/** Restores each victim whose eviction is unnecessary, highest priority first, and returns the remaining victims. */
function withoutSpare(nodeFit: NodeFit, slot: number, chosen: readonly AllocationView[]): AllocationView[] {
  return chosen.toReversed().filter((victim) => {
    nodeFit.restore(slot, victim);
    if (nodeFit.fits(slot)) return false;
    nodeFit.free(slot, victim);
    return true;
  });
}

const byId = (a: AllocationView, b: AllocationView): number => (a.ID < b.ID ? -1 : Number(a.ID > b.ID));
