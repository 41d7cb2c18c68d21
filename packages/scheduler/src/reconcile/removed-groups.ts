import { type AllocationView, groupNameIn, groupOf, isSingleton } from "@steppe/state";
import type { Pass } from "../pass.ts";
import type { GroupChanges } from "./changes.ts";
import { isHealthy } from "./failover.ts";
import type { JobRollout } from "./rollout.ts";
import { isDown } from "./rules.ts";

const NONE: ReadonlySet<never> = new Set();

/**
 * The group that an allocation counts for. One of a renamed group counts as one of a removed group if the group was split
 * and its successor has no place for it, or in a singleton's turn, where none of the new name starts before all have ended.
 */
export function groupFor(pass: Pass, rollout: JobRollout, allocation: AllocationView): string {
  const { view, job } = pass;
  const { TaskGroup, Job, NameIndex } = allocation;
  const name = groupNameIn(job, allocation);
  const successor = name === TaskGroup ? undefined : groupOf(job, name);
  if (successor === undefined) return TaskGroup;
  const isSurplus = job.TaskGroups.length > Job.TaskGroups.length && NameIndex >= pass.countOf(successor);
  return isSurplus || (isSingleton(view, job) && !rollout.of(successor).pending) ? TaskGroup : name;
}

/**
 * The allocations of removed groups that go on running in a multiregion job. All do until the region's turn. Then they
 * stand in for the added groups, of which only `max_parallel` instances may be missing.
 */
export function sparedOfRemoved(
  pass: Pass,
  rollout: JobRollout,
  changes: readonly GroupChanges[],
  removed: readonly AllocationView[],
): ReadonlySet<AllocationView> {
  if (removed.length === 0 || !(rollout.regional || rollout.failsOver)) return NONE;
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
