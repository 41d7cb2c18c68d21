import type { DrainStrategy, Node } from "@steppe/proto";
import { type AllocationView, groupOf, type JobView, type StateView, wantedCount } from "@steppe/state";

type View = Pick<StateView, "nodes" | "jobs" | "failovers" | "singletons" | "logVersion">;

/** The leader's next actions for the draining nodes. */
export interface DrainMoves {
  /** IDs of the allocations to mark for migration off their nodes. */
  readonly migrate: readonly string[];
  /** IDs of the nodes whose drain has no allocations left to move. */
  readonly completed: readonly string[];
  /** The next drain deadline, in Unix nanoseconds; infinite if there is none. */
  readonly nextDeadlineNs: number;
}

/** When one drain's deadline passes, other drains whose deadlines fall within this window are forced too. */
const DEADLINE_WINDOW_NS = 5e9;

/** A draining node and its remaining allocations. */
interface Draining {
  readonly node: Node;
  readonly strategy: DrainStrategy;
  /** Allocations that have not ended on the node. Excludes system jobs if the drain ignores them. */
  readonly left: readonly AllocationView[];
  readonly isOver: boolean;
}

/**
 * Paces the drains. Each service group keeps `count - migrate.max_parallel` healthy allocations, and more allocations
 * migrate as replacements become healthy. Batch allocations run until the deadline. System jobs leave a node last. At
 * the deadline, all remaining allocations migrate.
 */
export function decideDrains(view: View, nodeIds: Iterable<string>, nowNs: number): DrainMoves {
  const draining = drainingNodes(view, nodeIds, nowNs);
  const migrate = new Set<AllocationView>();
  for (const it of draining) for (const allocation of leavingAtOnce(it)) migrate.add(allocation);
  for (const [job, groups] of pacedGroups(view, draining)) {
    for (const [group, candidates] of groups) {
      for (const allocation of nextOf(view, job, group, candidates, migrate)) migrate.add(allocation);
    }
  }
  const deadlines = draining.filter(({ isOver }) => !isOver).map(({ strategy }) => strategy.ForceDeadline);
  return {
    migrate: [...migrate].map(({ ID }) => ID).sort(),
    completed: draining.filter(({ left }) => left.length === 0).map(({ node }) => node.ID),
    nextDeadlineNs: Math.min(Number.POSITIVE_INFINITY, ...deadlines.filter((at) => at > 0)),
  };
}

function drainingNodes(view: View, nodeIds: Iterable<string>, nowNs: number): Draining[] {
  const nodes = [...nodeIds].map((id) => view.nodes.get(id)).filter((node) => node?.DrainStrategy !== undefined);
  const deadlineNs = nodes.some((node) => isDue(node, nowNs)) ? nowNs + DEADLINE_WINDOW_NS : nowNs;
  return nodes.map((it) => {
    const node = it as Node;
    const strategy = node.DrainStrategy as DrainStrategy;
    const left = [...view.nodes.allocationsOf(node.ID)].filter(
      (allocation) => !hasEnded(allocation, node) && !(strategy.IgnoreSystemJobs && isSystem(allocation)),
    );
    return { node, strategy, left, isOver: strategy.Deadline < 0 || isDue(node, deadlineNs) };
  });
}

function isDue(node: Node | undefined, nowNs: number): boolean {
  const at = node?.DrainStrategy?.ForceDeadline ?? 0;
  return at > 0 && at <= nowNs;
}

/**
 * Whether the drain need not wait for the allocation. A node that is not `ready` cannot report that an allocation has
 * stopped, so there the servers' decision to stop the allocation is enough.
 */
function hasEnded(allocation: AllocationView, node: Node): boolean {
  return allocation.clientTerminal || (allocation.terminal && node.Status !== "ready");
}

function isSystem({ Job }: AllocationView): boolean {
  return Job.Type === "system" || Job.Type === "sysbatch";
}

const isMovable = ({ terminal, Migrate }: AllocationView): boolean => !terminal && !Migrate;

/** Allocations that migrate without pacing: all of them at the deadline, and system jobs once nothing else remains. */
function leavingAtOnce({ left, isOver }: Draining): AllocationView[] {
  return isOver || left.every(isSystem) ? left.filter(isMovable) : [];
}

/** Allocations of service jobs on draining nodes before their deadline, by job and group. */
function pacedGroups(view: View, draining: readonly Draining[]): Map<JobView, Map<string, AllocationView[]>> {
  const jobs = new Map<JobView, Map<string, AllocationView[]>>();
  for (const { left, isOver } of draining) {
    for (const allocation of isOver ? [] : left) {
      const job = view.jobs.get(allocation.Namespace, allocation.JobID);
      if (job === undefined || allocation.Job.Type !== "service" || !isMovable(allocation)) continue;
      const groups = jobs.get(job) ?? new Map<string, AllocationView[]>();
      jobs.set(job, groups);
      groups.set(allocation.TaskGroup, [...(groups.get(allocation.TaskGroup) ?? []), allocation]);
    }
  }
  return jobs;
}

/**
 * Picks which of a task group's allocations on draining nodes (`candidates`) migrate now. Unhealthy allocations add no
 * availability, so they migrate immediately. An allocation of unknown health stays, because its node will report soon.
 */
function nextOf(
  view: View,
  { job, allocations }: JobView,
  name: string,
  candidates: readonly AllocationView[],
  leaving: ReadonlySet<AllocationView>,
): AllocationView[] {
  const group = groupOf(job, name);
  // The scheduler itself stops the allocations of a removed group or a stopped job.
  if (group === undefined || job.Stop) return [];
  let healthy = 0;
  for (const it of allocations) {
    if (it.TaskGroup === name && isMovable(it) && !leaving.has(it) && healthOf(it) === true) healthy += 1;
  }
  const most = healthy - (wantedCount(view, job, group) - (group.Migrate?.MaxParallel ?? 1));
  const sorted = [...candidates].sort((a, b) => a.NameIndex - b.NameIndex);
  const unhealthy = sorted.filter((it) => healthOf(it) === false);
  return [...unhealthy, ...sorted.filter((it) => healthOf(it) === true).slice(0, Math.max(0, most))];
}

/** The health that the node reported; undefined if not yet known. Without automatic checks, running means healthy. */
function healthOf(allocation: AllocationView): boolean | undefined {
  const update = groupOf(allocation.Job, allocation.TaskGroup)?.Update;
  const isJudged = update !== undefined && update.HealthCheck !== "manual";
  if (allocation.ClientStatus === "unknown") return false;
  if (allocation.DeploymentStatus?.Healthy !== undefined) return allocation.DeploymentStatus.Healthy;
  return isJudged || allocation.ClientStatus !== "running" ? undefined : true;
}
