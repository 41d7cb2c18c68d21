import type { AllocationView } from "@steppe/state";

/**
 * When an allocation failed, in Unix nanoseconds: the reported end of its last task, or else the time of its last
 * update on the servers. Capped at `now`, because the node's clock may be ahead.
 */
export function failureTime(allocation: AllocationView, now: number): number {
  let last = 0;
  for (const { FinishedAt } of Object.values(allocation.TaskStates)) last = Math.max(last, FinishedAt);
  return Math.min(last === 0 ? allocation.ModifyTime : last, now);
}
