// How many instances of a job this region wants, has placed and runs healthy.

import { own, specChanged } from "@steppe/model";
import type { AllocMetric, GroupReport, Job, JobReport, TaskGroup } from "@steppe/proto";
import { FEASIBLE, VerdictCache } from "@steppe/scheduler";
import {
  type AllocationView,
  askOf,
  currentDeployment,
  groupNameIn,
  isOpen,
  type JobView,
  type StartVersion,
  type StateView,
  startVersionOf,
  wantedCount,
} from "@steppe/state";
import { isReverted, isRolledBack } from "../regional-jobs/differences.ts";
import { healthOf, type Observation } from "./health.ts";
import { heldIn } from "./progress.ts";

export function jobReportOf(view: StateView, entry: JobView, observed: Observation): JobReport {
  const { job } = entry;
  const live = Map.groupBy([...entry.allocations].filter(isPlaced), (it) => groupNameIn(job, it));
  const isStandby = !job.Stop && job.TaskGroups.every(({ Count }) => Count === 0);
  const isHalted = ["pending", "paused", "blocked", "failed"].includes(currentDeployment(view, job)?.Status ?? "");
  let NoNodes = false;
  const Groups = job.TaskGroups.map((group): GroupReport => {
    const placed = live.get(group.Name) ?? [];
    const present = placed.filter(({ NodeID }) => !observed.nodes.isSilent(NodeID));
    const running = present.filter(({ ClientStatus }) => ClientStatus === "running");
    const { healthy = [], starting = [] } = Object.groupBy(running, (it) => healthOf(view, it, observed));
    const Own = job.Stop ? 0 : (group.Count ?? 1);
    const Wanted = job.Stop ? 0 : wantedCount(view, job, group);
    const failure = placed.length < Math.max(Wanted, 1) ? placementFailure(view, job, group.Name) : undefined;
    const start = startVersionOf(view, entry, group);
    const startsNewest = start?.version === job;
    const lacksLiveNode = () => !canStart(view, entry, group, (it) => hasNodeFor(view, it, observed));
    if (Own > 0 && present.length === 0)
      NoNodes ||= (startsNewest && placed.length === 0 && failure?.NodesExhausted === 0) || lacksLiveNode();
    // A standby region (all its counts are 0) runs nothing, so having no nodes is normal. But if it has nodes and all
    // have missed their heartbeats, its scheduler would place the instances that it takes over on those nodes.
    NoNodes ||= isStandby && lacksLiveNode() && hasNodeToStart(view, entry, group, () => true);
    // If no node suits a group that an update adds, the update is at fault, and not the region.
    const Blocked =
      placed.length < Wanted && failure !== undefined && (start !== undefined || failure.NodesExhausted > 0);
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
      Added: start === undefined,
      KeepsEarlier: !startsNewest || isHalted,
    };
  });
  const covers = view.failovers.get(entry.key)?.Covers ?? [];
  return {
    Namespace: job.Namespace,
    JobID: job.ID,
    Rollout: entry.rollout,
    Stopped: job.Stop,
    Reverted: isReverted(entry),
    RolledBackTo: isRolledBack(view, entry) ? job.Rollout : 0,
    Changed: job.Version !== entry.rolloutVersion,
    NoNodes,
    Covers: covers.map(({ Region }) => Region),
    Groups,
    Drains: Object.fromEntries(covers.flatMap(({ Region, Drain }) => (Drain === 0 ? [] : [[Region, Drain]]))),
  };
}

function isPlaced({ terminal, isCanary, ClientStatus }: AllocationView): boolean {
  return !terminal && !isCanary && ClientStatus !== "unknown";
}

/** Caches each older version's comparison with the current version. Versions are immutable, and comparing is slow. */
const compared = new WeakMap<Job, { readonly current: Job; readonly isSame: boolean }>();

function hasSpecification(version: Job, current: Job): boolean {
  if (version.Version === current.Version) return true;
  const known = compared.get(version);
  if (known?.current === current) return known.isSame;
  const isSame = !specChanged(version, current);
  compared.set(version, { current, isSame });
  return isSame;
}

/**
 * Caches of which nodes are feasible for which groups, and of whether any of those nodes was usable and alive. The
 * latter holds for one `Observation` of the heartbeats.
 */
const suitability = new WeakMap<StateView, VerdictCache>();
const lastLooks = new WeakMap<object, { readonly observed: Observation; readonly hasNode: boolean }>();

/** Whether the region has a node for the version that the group's new instances would start with. */
export function hasNodeToStart(
  view: StateView,
  entry: JobView,
  group: TaskGroup,
  isAlive: (id: string) => boolean,
): boolean {
  return canStart(view, entry, group, (it) => hasFeasibleNode(view, it.version, it.group, isAlive));
}

/**
 * Whether a node fits the job version that new instances start with, which may be an older one, or else fits the newest
 * version, unless its deployment has failed: the nodes may have changed, and the update may be what makes the job fit
 * them again.
 */
function canStart(view: StateView, entry: JobView, group: TaskGroup, fits: (it: StartVersion) => boolean): boolean {
  const start = startVersionOf(view, entry, group);
  if (start === undefined || fits(start)) return true;
  return currentDeployment(view, entry.job)?.Status !== "failed" && fits({ version: entry.job, group });
}

/** Whether no node could run the group, even if all nodes were up, eligible and empty. */
export function suitsNoNode(view: StateView, job: Job, group: TaskGroup): boolean {
  const { codes } = verdictsOf(view, job, group);
  const { nodes, cpu, memory, disk } = view.nodes;
  const ask = askOf(group);
  const isLargeEnough = (at: number) =>
    ask.cpu <= (cpu[at] ?? 0) && ask.memoryMb <= (memory[at] ?? 0) && ask.diskMb <= (disk[at] ?? 0);
  return !nodes.some((node, at) => node !== undefined && codes[at] === FEASIBLE && isLargeEnough(at));
}

/**
 * Whether a live node is feasible for the group. Full nodes count, because a full region must not be treated as having
 * lost its nodes.
 */
function hasNodeFor(view: StateView, { version: job, group }: StartVersion, observed: Observation): boolean {
  const verdicts = verdictsOf(view, job, group);
  // Jobs with the same constraints share one `verdicts` object, so they also share one scan of the nodes.
  const last = lastLooks.get(verdicts);
  if (last?.observed === observed) return last.hasNode;
  const hasNode = hasFeasibleNode(view, job, group, (id) => !observed.nodes.isSilent(id));
  lastLooks.set(verdicts, { observed, hasNode });
  return hasNode;
}

function hasFeasibleNode(view: StateView, job: Job, group: TaskGroup, isAlive: (id: string) => boolean): boolean {
  const { ids, usable } = view.nodes;
  const { codes } = verdictsOf(view, job, group);
  return ids.some((id, at) => usable[at] === 1 && codes[at] === FEASIBLE && isAlive(id));
}

function verdictsOf(view: StateView, job: Job, group: TaskGroup): ReturnType<VerdictCache["of"]> {
  const cache = suitability.get(view) ?? new VerdictCache();
  suitability.set(view, cache);
  return cache.of(job, group, view.nodes);
}

/** Why the scheduler last left some of the group unplaced, while an evaluation waits to try again. */
export function placementFailure({ evaluations }: StateView, job: Job, group: string): AllocMetric | undefined {
  const all = [...(evaluations.ofJob(job.Namespace, job.ID)?.ids ?? [])].flatMap((id) => evaluations.get(id) ?? []);
  return all
    .filter(isOpen)
    .flatMap(({ FailedTGAllocs }) => own(FailedTGAllocs, group) ?? [])
    .at(-1);
}
