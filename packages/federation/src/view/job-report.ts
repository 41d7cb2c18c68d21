// How many instances of a job this region wants, has placed and runs healthy.

import { own, specChanged } from "@steppe/model";
import type { AllocMetric, GroupReport, Job, JobReport } from "@steppe/proto";
import { type AllocationView, isOpen, type JobView, type StateView, wantedCount } from "@steppe/state";
import { isReverted } from "../regional-jobs/differences.ts";
import { healthOf, type Observation } from "./health.ts";
import { heldIn } from "./progress.ts";

export function jobReportOf(view: StateView, entry: JobView, observed: Observation): JobReport {
  const { job } = entry;
  const live = Map.groupBy([...entry.allocations].filter(isPlaced), ({ TaskGroup }) => TaskGroup);
  let NoNodes = false;
  const Groups = job.TaskGroups.map((group): GroupReport => {
    const placed = live.get(group.Name) ?? [];
    const present = placed.filter(({ NodeID }) => !observed.nodes.isSilent(NodeID));
    const running = present.filter(({ ClientStatus }) => ClientStatus === "running");
    const { healthy = [], starting = [] } = Object.groupBy(running, (it) => healthOf(view, it, observed));
    const Own = job.Stop ? 0 : (group.Count ?? 1);
    const Wanted = job.Stop ? 0 : wantedCount(view, job, group);
    NoNodes ||= Own > 0 && present.length === 0 && hasNoNode(view, job, group.Name, observed);
    const Blocked = placed.length < Wanted && placementFailure(view, job, group.Name) !== undefined;
    return {
      Name: group.Name,
      Own,
      Wanted,
      Placed: placed.length,
      Running: running.length,
      Healthy: healthy.length,
      Current: healthy.filter((it) => hasSpecification(it.Job, job)).length,
      Starting: starting.length,
      Held: Blocked ? 0 : heldIn(view, entry, group.Name, Wanted - placed.length),
      Blocked,
    };
  });
  const covers = view.failovers.get(entry.key)?.Covers ?? [];
  return {
    Namespace: job.Namespace,
    JobID: job.ID,
    Rollout: entry.rollout,
    Stopped: job.Stop,
    Reverted: isReverted(entry),
    NoNodes,
    Covers: covers.map(({ Region }) => Region),
    Groups,
    Drains: Object.fromEntries(covers.flatMap(({ Region, Drain }) => (Drain === 0 ? [] : [[Region, Drain]]))),
  };
}

function isPlaced({ terminal, isCanary, ClientStatus }: AllocationView): boolean {
  return !terminal && !isCanary && ClientStatus !== "unknown";
}

/** By an older version: the newest that it was compared with. Versions never change, and comparing is slow. */
const compared = new WeakMap<Job, { readonly current: Job; readonly isSame: boolean }>();

function hasSpecification(version: Job, current: Job): boolean {
  if (version.Version === current.Version) return true;
  const known = compared.get(version);
  if (known?.current === current) return known.isSame;
  const isSame = !specChanged(version, current);
  compared.set(version, { current, isSame });
  return isSame;
}

/** A node that is merely full counts as exhausted: there is one, and the region is not lost. */
function hasNoNode(view: StateView, job: Job, group: string, { nodes }: Observation): boolean {
  const { ids, usable } = view.nodes;
  if (!ids.some((id, slot) => usable[slot] === 1 && !nodes.isSilent(id))) return true;
  return placementFailure(view, job, group)?.NodesExhausted === 0;
}

/** Why the scheduler last left some of the group unplaced, while an evaluation waits to try again. */
function placementFailure({ evaluations }: StateView, job: Job, group: string): AllocMetric | undefined {
  const all = [...(evaluations.ofJob(job.Namespace, job.ID)?.ids ?? [])].flatMap((id) => evaluations.get(id) ?? []);
  return all
    .filter(isOpen)
    .flatMap(({ FailedTGAllocs }) => own(FailedTGAllocs, group) ?? [])
    .at(-1);
}
