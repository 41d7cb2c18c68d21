import type { Steps } from "@steppe/model";
import type { TaskGroup } from "@steppe/proto";
import type { AllocationView } from "@steppe/state";
import type { DistinctRules } from "../feasible/distinct.ts";
import { scheduleFollowUps, scheduleTimeouts } from "../follow-ups.ts";
import type { Pass } from "../pass.ts";
import { placeGroups } from "../place-group.ts";
import { type GroupChanges, replacedBy } from "./changes.ts";
import { onlyStops } from "./desired-updates.ts";
import { failoverOf } from "./failover.ts";
import { dismissGroup, reconcileGroup } from "./group.ts";
import { groupFor, sparedOfRemoved } from "./removed-groups.ts";
import { completeRollout, rollOut } from "./roll-out.ts";
import { JobRollout, NO_ROLLOUT } from "./rollout.ts";
import { isRunnable } from "./runnable.ts";
import { Updates } from "./updates.ts";

/**
 * Schedules a service or batch job: reconciles each group with its count, then places allocations on the best nodes.
 */
export function* scheduleService(pass: Pass): Steps<void> {
  const rollout = new JobRollout(pass);
  const allocations = Map.groupBy(pass.jobView.allocations, (it) => groupFor(pass, rollout, it));
  const groups = isRunnable(pass.job) ? pass.job.TaskGroups : [];
  const changes: GroupChanges[] = [];
  for (const group of groups) {
    changes.push(reconcile(pass, group, rollout, allocations.get(group.Name) ?? []));
    yield;
  }
  for (const { Name } of groups) allocations.delete(Name);
  const spared = sparedOfRemoved(pass, rollout, changes, [...allocations.values()].flat());
  for (const [name, dismissed] of allocations) dismiss(pass, name, dismissed, spared);
  rollOut(pass, rollout, changes);
  // Placement comes after the stops of all groups, because the stops determine which resources are free.
  for (const change of changes) occupy(pass, change);
  yield* placeGroups(pass, changes);
  completeRollout(pass, rollout, changes);
  scheduleFollowUps(
    pass,
    changes.flatMap(({ later }) => later),
  );
  scheduleTimeouts(
    pass,
    changes.flatMap(({ timeouts }) => timeouts),
  );
}

/** Reconciles one group, and drafts the changes that need no placement. */
function reconcile(
  pass: Pass,
  group: TaskGroup,
  rollout: JobRollout,
  allocations: readonly AllocationView[],
): GroupChanges {
  const updates = new Updates(pass.job);
  const changes = reconcileGroup(allocations, {
    view: pass.view,
    evaluation: pass.evaluation,
    job: pass.job,
    group,
    count: pass.countOf(group),
    failover: rollout.movesCounts ? failoverOf(pass, group, rollout, allocations, updates) : undefined,
    updates,
    rollout: rollout.of(group),
    now: pass.context.now,
    mayStay: mayStay(pass, group, allocations, updates),
  });
  for (const { allocation, reason } of changes.stops) pass.draft.stop(allocation, reason);
  for (const allocation of changes.inPlace) pass.draft.updateInPlace(allocation);
  for (const allocation of changes.disconnects) pass.draft.disconnect(allocation);
  for (const allocation of changes.reconnects) pass.draft.reconnect(allocation);
  pass.draft.annotate(group.Name, changes.desired);
  return changes;
}

function dismiss(
  pass: Pass,
  name: string,
  allocations: readonly AllocationView[],
  spared: ReadonlySet<AllocationView>,
): void {
  const { view, evaluation, job, context } = pass;
  const shared = { view, evaluation, job, now: context.now, rollout: NO_ROLLOUT };
  const stops = dismissGroup(allocations, { ...shared, updates: new Updates(job) }).filter(
    (it) => !spared.has(it.allocation),
  );
  for (const { allocation, reason } of stops) pass.draft.stop(allocation, reason);
  if (stops.length > 0) pass.draft.annotate(name, onlyStops(stops));
}

/**
 * Returns a test of whether an outdated allocation can be updated in place. Its node must be feasible for the new
 * version, and the distinct_* rules must hold among the up-to-date allocations and those accepted so far.
 */
function mayStay(
  pass: Pass,
  group: TaskGroup,
  allocations: readonly AllocationView[],
  updates: Updates,
): (allocation: AllocationView) => boolean {
  const slotOf = ({ NodeID }: AllocationView) => pass.view.nodes.slot(NodeID);
  let rules: DistinctRules | undefined;
  const current = () => {
    const counted = pass.distinct.fork(group.Name);
    if (counted.isEmpty) return counted;
    for (const it of allocations) if (!it.terminal && updates.isCurrent(it)) counted.add(slotOf(it));
    return counted;
  };
  return (allocation) => {
    rules ??= current();
    if (!pass.isFeasible(group, allocation.NodeID) || !rules.allows(slotOf(allocation))) return false;
    rules.add(slotOf(allocation));
    return true;
  };
}

/** Counts a group's running allocations in the distinct_* rules. Must run for all groups before any group is placed. */
function occupy(pass: Pass, { group, staying, wanted }: GroupChanges): void {
  const rules = pass.distinct.of(group.Name);
  if (rules.isEmpty) return;
  for (const { NodeID } of [...staying, ...replacedBy(wanted)]) rules.add(pass.view.nodes.slot(NodeID));
}
