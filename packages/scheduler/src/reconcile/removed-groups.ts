import { type AllocationView, groupNameIn, groupOf, isSingleton, type JobView } from "@steppe/state";
import type { Pass } from "../pass.ts";
import type { GroupChanges } from "./changes.ts";
import { fitsNoNode, isHealthy } from "./failover.ts";
import type { JobRollout } from "./rollout.ts";
import { isDown } from "./rules.ts";

const NONE: ReadonlySet<never> = new Set();

/**
 * The name of the group that an allocation is reconciled under. An allocation of a renamed group moves to the new name,
 * but is treated as part of a removed group in two cases:
 * - the group was split, and the allocation is one of the region's own with an index beyond the successor's count
 * - the job is a singleton whose turn has come and whose update fits, so all old allocations must end first
 */
export function groupFor(pass: Pass, rollout: JobRollout, allocation: AllocationView): string {
  const { view, job, jobView } = pass;
  const { TaskGroup, Job, NameIndex } = allocation;
  const name = groupNameIn(job, allocation);
  const successor = name === TaskGroup ? undefined : groupOf(job, name);
  if (successor === undefined) return TaskGroup;
  const wasOwn = NameIndex < (groupOf(Job, TaskGroup)?.Count ?? 1);
  const isSurplus = wasSplit(jobView, allocation) && wasOwn && NameIndex >= pass.countOf(successor);
  const isDue = isSingleton(view, job) && !rollout.of(successor).pending && !fitsNoNode(pass, rollout, successor);
  return isSurplus || isDue ? TaskGroup : name;
}

/** Whether the update that removed the name of the allocation's group has also raised the number of groups. */
function wasSplit({ job, versions }: JobView, { Job, TaskGroup }: AllocationView): boolean {
  const last = versions.findLastIndex((it) => groupOf(it, TaskGroup) !== undefined);
  const [before = Job, after = job] = [versions[last], versions[last + 1]];
  return after.TaskGroups.length > before.TaskGroups.length;
}

/**
 * The allocations of removed groups that keep running in a multiregion job. All of them run until the region's turn.
 * After that, enough of them stay to stand in for the added groups, each of which may lack only `max_parallel` healthy
 * instances.
 */
export function sparedOfRemoved(
  pass: Pass,
  rollout: JobRollout,
  changes: readonly GroupChanges[],
  removed: readonly AllocationView[],
): ReadonlySet<AllocationView> {
  if (removed.length === 0 || !(rollout.regional || rollout.movesCounts)) return NONE;
  const wanted = changes.filter(({ group }) => rollout.of(group).deploys && pass.countOf(group) > 0);
  const live = removed.filter((it) => !it.terminal && !it.Migrate && !isDown(pass.view.nodes.get(it.NodeID)));
  if (wanted.some(({ group }) => rollout.of(group).pending)) return new Set(live);
  if (isSingleton(pass.view, pass.job)) return NONE;
  const healthy = live.filter(isHealthy);
  const added = wanted.filter(({ group }) => healthy.some(({ Job }) => groupOf(Job, group.Name) === undefined));
  const missing = added.map(({ group, staying }) =>
    Math.max(0, pass.countOf(group) - staying.filter(isHealthy).length - (group.Update?.MaxParallel ?? 0)),
  );
  return new Set(
    healthy.slice(
      0,
      missing.reduce((sum, count) => sum + count, 0),
    ),
  );
}
