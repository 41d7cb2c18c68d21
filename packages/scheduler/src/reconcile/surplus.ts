import { type AllocationView, hasRestarted, steadyFrom } from "@steppe/state";
import { unreplaced } from "./disconnect.ts";
import { isHealthy, isUnreplacedFailure } from "./failover.ts";
import type { GroupOptions, Sorted } from "./group.ts";

/**
 * Removes the allocations beyond the group's count from the buckets, and returns them. They are chosen in this order:
 * 1. failed allocations (only in a multiregion service)
 * 2. migrating allocations
 * 3. unknown allocations
 * 4. outdated allocations that share their name with a promoted canary
 * 5. unhealthy allocations (only in a multiregion service)
 * 6. the allocations with the highest name indexes
 */
export function takeSurplus(sorted: Sorted, options: GroupOptions): AllocationView[] {
  const { count, updates, failover } = options;
  const away = unreplaced(sorted.unknown);
  const most = count - unreplaced(sorted.disconnect).length;
  const excess = () => sorted.keep.length + sorted.migrate.length + away.length - most;
  const failed = failover ? takeFailed(sorted, excess()) : [];
  const leaving = cutEnd(sorted.migrate, excess());
  const unknown = take(sorted, "unknown", cutEnd(away, excess()));
  const names = new Set(sorted.keep.filter((it) => updates.isCurrent(it)).map(({ NameIndex }) => NameIndex));
  const older = sorted.keep.filter((it) => !updates.isCurrent(it) && names.has(it.NameIndex));
  const doubled = take(sorted, "keep", older.slice(0, Math.max(0, excess())));
  const priority = (it: AllocationView) => stopPriorityOf(it, options);
  const suspect = failover
    ? sorted.keep.filter((it) => priority(it) > 0).sort((a, b) => priority(a) - priority(b))
    : [];
  const unhealthy = take(sorted, "keep", cutEnd(suspect, excess()));
  return [...failed, ...leaving, ...unknown, ...doubled, ...unhealthy, ...cutEnd(sorted.keep, excess())];
}

/**
 * Ranks an allocation from 0 (healthy) to 5 (first to stop). Restarts count against it, because a task that is running
 * now may be in a crash loop.
 */
function stopPriorityOf(allocation: AllocationView, { now }: GroupOptions): number {
  const from = steadyFrom(allocation, now);
  if (from === undefined) return 5;
  if (from > now) return 4;
  // An in-place update clears the health status even of a long-healthy allocation, so unset ranks better than false.
  if (!isHealthy(allocation)) return allocation.isHealthy === false ? 3 : 2;
  return hasRestarted(allocation) ? 1 : 0;
}

const FAILED = ["replace", "wait", "spent"] as const;

/** Takes surplus failed allocations, which would block a deployment and count as instances of the next takeover. */
function takeFailed(sorted: Sorted, excess: number): AllocationView[] {
  const failed = FAILED.flatMap((bucket) => sorted[bucket]).filter(isUnreplacedFailure);
  const surplus = cutEnd(failed, excess + failed.length);
  for (const bucket of FAILED) take(sorted, bucket, surplus);
  return surplus;
}

function take(sorted: Sorted, bucket: keyof Sorted, allocations: AllocationView[]): AllocationView[] {
  if (allocations.length === 0) return allocations;
  const taken = new Set(allocations);
  sorted[bucket] = sorted[bucket].filter((it) => !taken.has(it));
  return allocations;
}

/** Removes and returns the last `count` items, or none if `count` is below 1. */
function cutEnd(list: AllocationView[], count: number): AllocationView[] {
  return list.splice(Math.max(0, list.length - count));
}
