import type { DisconnectStrategy, Node } from "@steppe/proto";
import { type AllocationView, groupOf } from "@steppe/state";
import type { Sorted } from "./group.ts";
import type { Updates } from "./updates.ts";

/** The `disconnect` block of the allocation's group, in the allocation's own job version. */
export function disconnectOf(allocation: AllocationView): DisconnectStrategy | undefined {
  return groupOf(allocation.Job, allocation.TaskGroup)?.Disconnect;
}

/** Whether the allocation gets a replacement while it is unknown. */
function isReplaced(allocation: AllocationView): boolean {
  return disconnectOf(allocation)?.Replace !== false;
}

export function unreplaced(allocations: readonly AllocationView[]): AllocationView[] {
  return allocations.filter((it) => !isReplaced(it));
}

/** The allocations on disconnected nodes that need a replacement and do not have one yet. */
export function awaitingReplacement({ disconnect, unknown }: Sorted): AllocationView[] {
  return [...disconnect, ...unknown].filter((it) => isReplaced(it) && it.NextAllocation === "");
}

/** Whether a lost allocation has `stop_on_client_after`. Its replacement waits until the node has stopped it. */
export function stopsOnClient(lost: AllocationView): boolean {
  return (disconnectOf(lost)?.StopOnClientAfter ?? 0) > 0;
}

/** The allocations that count towards the group's size, running or not. Their names are not available for reuse. */
export function present(sorted: Sorted): AllocationView[] {
  const { keep, migrate, retire, done, spent, wait, unknown, disconnect, lost } = sorted;
  const silent = [...unreplaced(unknown), ...unreplaced(disconnect), ...lost.filter(stopsOnClient)];
  return [keep, migrate, retire, done, spent, wait, silent].flat();
}

/**
 * Whether an allocation on a newly disconnected node becomes unknown rather than lost. The group must set `lost_after`,
 * and the allocation must be running: otherwise there is nothing to resume.
 */
export function maySurvive(allocation: AllocationView, node: Node | undefined): boolean {
  const allowed = (disconnectOf(allocation)?.LostAfter ?? 0) > 0 && allocation.ClientStatus === "running";
  return allowed && node?.Status === "disconnected" && allocation.UnknownSince === 0;
}

/**
 * Chooses between a reconnected allocation and its replacement. The current job version always beats an older version.
 * Otherwise `disconnect.reconcile` decides; by default the replacement wins only if it is running and has the higher
 * score.
 */
export function survivor(a: AllocationView, b: AllocationView, updates: Updates): AllocationView {
  const [original, replacement] = a.CreateIndex <= b.CreateIndex ? [a, b] : [b, a];
  const [oldOriginal, oldReplacement] = [!updates.isCurrent(original), !updates.isCurrent(replacement)];
  if (oldOriginal !== oldReplacement) return oldOriginal ? replacement : original;
  switch (disconnectOf(original)?.Reconcile) {
    case "keep_original":
      return original;
    case "keep_replacement":
      return replacement;
    case "longest_running":
      return startedAt(replacement) < startedAt(original) ? replacement : original;
    default:
      return replacement.ClientStatus === "running" && replacement.Score > original.Score ? replacement : original;
  }
}

/** When the allocation's first task started, in Unix nanoseconds. Infinity if no task has started. */
function startedAt({ TaskStates }: AllocationView): number {
  const starts = Object.values(TaskStates).map(({ StartedAt }) => StartedAt);
  return Math.min(...starts.filter((at) => at > 0), Number.POSITIVE_INFINITY);
}
