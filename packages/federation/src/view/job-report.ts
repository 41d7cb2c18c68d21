// How many instances of a job this region wants, has placed and runs healthy.

import { own } from "@steppe/model";
import type { AllocMetric, GroupReport, Job, JobReport } from "@steppe/proto";
import { type AllocationView, isOpen, type JobView, type StateView, wantedCount } from "@steppe/state";
import { isReverted } from "../regional-jobs/differences.ts";

/** Whether a node has sent a heartbeat lately. */
export type IsHeard = (nodeId: string) => boolean;

export function jobReportOf(view: StateView, entry: JobView, isHeard: IsHeard = () => true): JobReport {
  const { job } = entry;
  const live = Map.groupBy([...entry.allocations].filter(isPlaced), ({ TaskGroup }) => TaskGroup);
  const Groups = job.TaskGroups.map((group): GroupReport => {
    const placed = live.get(group.Name) ?? [];
    const running = placed.filter(({ ClientStatus }) => ClientStatus === "running");
    const healthy = running.filter((it) => isHealthy(view, it));
    const Wanted = job.Stop ? 0 : wantedCount(view, job, group);
    return {
      Name: group.Name,
      Own: job.Stop ? 0 : (group.Count ?? 1),
      Wanted,
      Placed: placed.length,
      Running: running.length,
      Healthy: healthy.length,
      Current: healthy.filter((it) => it.Job.Version === job.Version && isHeard(it.NodeID)).length,
      Starting: 0,
      Blocked: placed.length < Wanted && placementFailure(view, job, group.Name) !== undefined,
    };
  });
  // A node that is merely full counts as exhausted: there is one, and the region is not lost.
  const hasNoNode = ({ Name, Own, Placed }: GroupReport) =>
    Own > 0 &&
    Placed === 0 &&
    (!view.nodes.usable.includes(1) || placementFailure(view, job, Name)?.NodesExhausted === 0);
  const covers = view.failovers.get(entry.key)?.Covers ?? [];
  return {
    Namespace: job.Namespace,
    JobID: job.ID,
    Rollout: entry.rollout,
    Stopped: job.Stop,
    Reverted: isReverted(entry),
    NoNodes: Groups.some(hasNoNode),
    Covers: covers.map(({ Region }) => Region),
    Groups,
    Drains: Object.fromEntries(covers.flatMap(({ Region, Drain }) => (Drain === 0 ? [] : [[Region, Drain]]))),
  };
}

function isPlaced({ terminal, isCanary, ClientStatus }: AllocationView): boolean {
  return !terminal && !isCanary && ClientStatus !== "unknown";
}

/** While a deployment judges an allocation, its verdict is awaited. */
function isHealthy(view: StateView, allocation: AllocationView): boolean {
  if (allocation.FailingChecks?.Unhealthy) return false;
  return allocation.isHealthy ?? view.deployments.get(allocation.DeploymentID)?.active !== true;
}

/** Why the scheduler last left some of the group unplaced, while an evaluation waits to try again. */
function placementFailure({ evaluations }: StateView, job: Job, group: string): AllocMetric | undefined {
  const all = [...(evaluations.ofJob(job.Namespace, job.ID)?.ids ?? [])].flatMap((id) => evaluations.get(id) ?? []);
  return all
    .filter(isOpen)
    .flatMap(({ FailedTGAllocs }) => own(FailedTGAllocs, group) ?? [])
    .at(-1);
}
