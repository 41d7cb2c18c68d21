// Allocations that are stopped, and still hold resources on their nodes.
import type { AllocationView, JobView, StateView } from "./view.ts";

type View = Pick<StateView, "allocations" | "nodes">;

export function stoppingHolders({ nodes }: View, job: JobView): AllocationView[] {
  if (job.allocations.size === job.liveAllocations) return [];
  return [...job.allocations].filter((it) => it.isStopping && nodes.isHolder(it));
}

/**
 * Whether a replacement on the same node waits for the allocation's end. Other jobs count both allocations. The job's
 * own plans count only the replacement, so that a second update can replace it before it has started.
 */
export function hasPassedOnRoom({ allocations, nodes }: View, allocation: AllocationView): boolean {
  const next = allocation.isStopping ? allocations.get(allocation.NextAllocation) : undefined;
  return next?.NodeID === allocation.NodeID && nodes.isHolder(next);
}
