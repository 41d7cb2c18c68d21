import { type Clock, own, type Service, setOwn } from "@steppe/model";
import type { StatusDefinition, StatusSummaryResponse } from "@steppe/proto";
import type { StateView } from "@steppe/state";
import type { RegionParts } from "./region.ts";

/** Pages ask all the time, and counting looks at every job: one count is given to all who ask in that time. */
const SUMMARY_KEPT_MS = 1000;

/** Who leads this region, and what it has. */
export function createStatus(
  view: StateView,
  clock: Clock,
  { peers, regions }: Pick<RegionParts, "peers" | "regions">,
): Service<StatusDefinition> {
  const lease = () => (view.lease !== undefined && view.lease.Expires > clock.wallNs() ? view.lease : undefined);
  let [counts, countedMs] = [countsOf(view), Number.NEGATIVE_INFINITY];
  return {
    leader: async () => ({ Address: lease()?.Address ?? "" }),
    peers: async () => ({ Addresses: peers().sort() }),
    summary: async () => {
      const nowMs = clock.monotonicMs();
      if (nowMs - countedMs >= SUMMARY_KEPT_MS) [counts, countedMs] = [countsOf(view), nowMs];
      return { Index: view.index, Leader: lease()?.Holder ?? "", Regions: regions().toSorted(), ...counts };
    },
  };
}

const ALLOCATION_STATUSES = ["Running", "Starting", "Queued", "Failed", "Lost", "Unknown", "Complete"] as const;

function countsOf({ jobs, nodes }: StateView): Pick<StatusSummaryResponse, "Jobs" | "Nodes" | "Allocations"> {
  const counts = { Jobs: {}, Nodes: {}, Allocations: {} };
  for (const { job, summary } of jobs.byKey.values()) {
    add(counts.Jobs, job.Status, 1);
    for (const group of Object.values(summary.Summary)) {
      for (const status of ALLOCATION_STATUSES) add(counts.Allocations, status.toLowerCase(), group[status]);
    }
  }
  for (const node of nodes.nodes) if (node !== undefined) add(counts.Nodes, node.Status, 1);
  return counts;
}

function add(counts: Record<string, number>, status: string, more: number): void {
  if (more > 0) setOwn(counts, status, (own(counts, status) ?? 0) + more);
}
