import type { Steps } from "@steppe/model";
import type { AllocMetric, Evaluation, TaskGroup } from "@steppe/proto";
import { type AllocationView, askOf, type StartVersion, startVersionOf } from "@steppe/state";
import type { Claimant } from "../claims/claimant.ts";
import { VolumeRule } from "../feasible/volume-rule.ts";
import { scheduleTimeouts } from "../follow-ups.ts";
import type { Pass } from "../pass.ts";
import type { Rows } from "../plan/rows.ts";
import { STOP, type StopReason } from "../plan/stop-reasons.ts";
import { NodeFit } from "../preempt/node-fit.ts";
import { preemptionScore } from "../preempt/preemption-score.ts";
import { BinPack } from "../rank/bin-pack.ts";
import { disconnectOf } from "./disconnect.ts";
import { fitsNoNode } from "./failover.ts";
import { completeRollout, rollOut } from "./roll-out.ts";
import { JobRollout } from "./rollout.ts";
import { isRunnable } from "./runnable.ts";
import { GroupOnNodes } from "./system-rollout.ts";
import { classifySystem, type SystemBucket } from "./system-rules.ts";
import { Updates } from "./updates.ts";

/** Schedules a system or sysbatch job: one allocation of each group on every feasible node, or none with count 0. */
export function* scheduleSystem(pass: Pass): Steps<void> {
  const groups = isRunnable(pass.job) ? pass.job.TaskGroups.filter(({ Count }) => Count !== 0) : [];
  const rollout = new JobRollout(pass);
  const compared = new Map(
    groups.map((group) => [group.Name, new GroupOnNodes(group, rollout.of(group), fallbackOf(pass, rollout, group))]),
  );
  const updates = new Updates(pass.job);
  const awaitsTurn = [...compared.values()].some(({ isPending }) => isPending);
  for (const allocation of [...pass.jobView.allocations].sort(byId)) {
    const on = compared.get(allocation.TaskGroup);
    // A group that the new version lacks runs until the region's turn.
    const belongs =
      on === undefined ? awaitsTurn : on.fallback !== undefined || pass.isFeasible(on.group, allocation.NodeID);
    compare(pass, allocation, on, updates, belongs);
  }
  for (const on of compared.values()) roll(pass, on);
  for (const { group, served } of compared.values()) {
    const rules = pass.distinct.of(group.Name);
    for (const slot of served) rules.add(slot);
  }
  const launchIndex = launchIndexOf(pass, updates);
  for (const group of compared.values()) {
    if (group.fallback || !group.isHeld) place(pass, group, launchIndex);
    yield;
  }
  rollOut(pass, rollout, [...compared.values()]);
  completeRollout(pass, rollout, [...compared.values()]);
}

/** The group's start version, if that is an earlier one and no deployment can try the current one now. */
function fallbackOf(pass: Pass, rollout: JobRollout, group: TaskGroup): StartVersion | undefined {
  const start = startVersionOf(pass.view, pass.jobView, group);
  if (start?.version === pass.job || rollout.status === "done") return undefined;
  const isHalted = rollout.waits || rollout.status === "paused" || rollout.status === "failed";
  return isHalted || (rollout.regional && fitsNoNode(pass, rollout, group)) ? start : undefined;
}

/**
 * The log index after which newly joined nodes get no allocation. A sysbatch job runs on the nodes that existed when it
 * was launched, or when a user last ran or evaluated it. Other evaluations, such as for a failed allocation, do not
 * extend the job to new nodes.
 */
function launchIndexOf({ job, jobView, view, evaluation }: Pass, updates: Updates): number {
  const isAsked = (it: Evaluation | undefined): it is Evaluation => it?.TriggeredBy === "job-register";
  if (job.Type !== "sysbatch" || isAsked(evaluation)) return Number.POSITIVE_INFINITY;
  // The current version has not started yet, for example because it waited for the region's turn.
  if (![...jobView.allocations].some((it) => updates.isCurrent(it))) return Number.POSITIVE_INFINITY;
  const evaluations = [...(view.evaluations.ofJob(job.Namespace, job.ID)?.ids ?? [])].map((id) =>
    view.evaluations.get(id),
  );
  return evaluations.filter(isAsked).reduce((index, it) => Math.max(index, it.CreateIndex), job.JobModifyIndex);
}

function roll(pass: Pass, on: GroupOnNodes): void {
  on.chooseReplacements(pass.candidates(on.group).slots.length);
  const { Name } = on.group;
  count(pass, Name, "Canary", on.canaries.size);
  count(pass, Name, "DestructiveUpdate", on.replaced.size - on.canaries.size);
  count(pass, Name, "Ignore", on.outdated.size - on.replaced.size);
}

const STOPPED: Readonly<Partial<Record<SystemBucket, StopReason>>> = {
  lost: STOP.lost,
  drain: STOP.nodeTainted,
  stop: STOP.notNeeded,
};

function compare(
  pass: Pass,
  allocation: AllocationView,
  on: GroupOnNodes | undefined,
  updates: Updates,
  belongs: boolean,
): void {
  const { evaluation, job, view } = pass;
  const node = view.nodes.get(allocation.NodeID);
  const { now } = pass.context;
  const bucket = classifySystem({
    allocation,
    evaluation,
    job,
    node,
    updates,
    now,
    belongs,
    fallback: on?.fallback?.version,
  });
  if (node !== undefined && (bucket === "drain" || bucket === "ignore"))
    on?.vacate(view.nodes.slot(node.ID), allocation);
  const reason = STOPPED[bucket];
  if (reason !== undefined) {
    pass.draft.stop(allocation, reason);
    count(pass, allocation.TaskGroup, reason === STOP.nodeTainted ? "Migrate" : "Stop");
    return;
  }
  if (bucket === "ignore" || on === undefined) return;
  on.hasCurrent ||= updates.isCurrent(allocation);
  if (bucket === "settled" && on.isPart(allocation)) on.hasFailed ||= allocation.ClientStatus === "failed";
  if (bucket !== "settled" && on.isPart(allocation)) on.part.push(allocation);
  if (bucket === "disconnect") disconnect(pass, allocation);
  if (bucket === "reconnect") pass.draft.reconnect(allocation);
  keep(pass, allocation, on, updates, bucket === "keep" || bucket === "reconnect");
}

/** Marks the allocation as unknown, and schedules the evaluation that marks it as lost after `lost_after`. */
function disconnect(pass: Pass, allocation: AllocationView): void {
  pass.draft.disconnect(allocation);
  scheduleTimeouts(pass, [{ allocation, at: pass.context.now + (disconnectOf(allocation)?.LostAfter ?? 0) }]);
}

function count(
  pass: Pass,
  group: string,
  kind: "Ignore" | "Place" | "Migrate" | "Stop" | "InPlaceUpdate" | "DestructiveUpdate" | "Canary",
  by = 1,
): void {
  pass.draft.updatesOf(group)[kind] += by;
}

function keep(pass: Pass, allocation: AllocationView, on: GroupOnNodes, updates: Updates, runs: boolean): void {
  const slot = pass.view.nodes.slot(allocation.NodeID);
  const isSpared = on.fallback !== undefined && !pass.isFeasible(on.group, allocation.NodeID);
  const update = runs && !isSpared ? updates.of(allocation) : "none";
  if ((update === "destructive" || (runs && on.isRejected(allocation))) && pass.view.nodes.usable[slot] === 1) {
    on.outdated.set(slot, allocation);
    return;
  }
  if (update === "in-place") on.inPlace += 1;
  const takesOver = update === "in-place" && !on.isPending && on.fallback === undefined;
  if (takesOver) pass.draft.updateInPlace(allocation);
  count(pass, allocation.TaskGroup, takesOver ? "InPlaceUpdate" : "Ignore");
  on.served.add(slot);
}

function place(pass: Pass, on: GroupOnNodes, launchIndex: number): void {
  const { group = on.group, version } = on.fallback ?? {};
  const candidates = pass.candidates(group, version);
  const rules = pass.distinct.of(group.Name);
  const ask = askOf(group);
  const claimant = pass.claimant(group);
  const isNew = (slot: number) => (pass.view.nodes.nodes[slot]?.CreateIndex ?? 0) > launchIndex;
  const open = candidates.slots.filter(
    (slot) => !on.served.has(slot) && (on.replaced.has(slot) || (rules.allows(slot) && !isNew(slot))),
  );
  on.open = version === undefined ? open.length : 0;
  if (open.length === 0) return;
  pass.beginGroups();
  const rows = pass.draft.rows(group, version);
  const stopwatch = pass.stopwatch();
  const explain = (by = rules): AllocMetric => ({
    ...candidates.metric(ask, pass.room, by, claimant),
    AllocationTime: stopwatch(),
  });
  rows.explain(explain());
  const volumes = VolumeRule.of(version ?? pass.job, group, candidates.slots, pass.view);
  const unplaced = open.filter((slot) => volumes?.hasOtherWriter(slot) || !placeOn(pass, on, rows, slot, claimant));
  const fresh = rows.length + unplaced.length - on.replaced.size;
  if (fresh > 0) count(pass, group.Name, "Place", fresh);
  if (unplaced.length === 0) return;
  candidates.restrict(unplaced);
  const metric = explain(volumes && rules.and(volumes));
  pass.draft.recordUnplaced(group.Name, unplaced.length, metric, pass.verdicts(group, version));
}

/**
 * Places one allocation on the node, replacing the outdated allocation there, if any. Returns false if the node lacks
 * capacity; the outdated allocation then keeps running. A node that a distinct_* rule forbids needs no allocation, and
 * counts as a success.
 */
function placeOn(pass: Pass, on: GroupOnNodes, rows: Rows, slot: number, claimant: Claimant): boolean {
  const ask = askOf(on.fallback?.group ?? on.group);
  const rules = pass.distinct.of(on.group.Name);
  const before = on.replaced.get(slot);
  if (before !== undefined) {
    pass.room.free(slot, before.Ask);
    claimant.free(slot, before.Claims);
  }
  if (!rules.allows(slot)) {
    if (before !== undefined) pass.draft.stop(before, STOP.notNeeded);
    return true;
  }
  const nodeFit = new NodeFit(pass.room, ask, claimant);
  const victims = nodeFit.fits(slot) ? [] : pass.evictions?.victims(slot, nodeFit);
  if (victims === undefined) {
    if (before === undefined) return false;
    pass.room.take(slot, before.Ask);
    claimant.restore(slot, before.Claims);
    rules.add(slot);
    return false;
  }
  pass.evictions?.evict(slot, victims);
  const packing = new BinPack(pass.room, ask, pass.algorithm).score(slot);
  const score = victims.length === 0 ? packing : (packing + preemptionScore(victims)) / 2;
  pass.room.take(slot, ask);
  rules.add(slot);
  if (before !== undefined) pass.draft.stop(before, STOP.updating);
  const canary = on.canaries.has(slot);
  const previousId = (before ?? on.vacated.get(slot))?.ID;
  rows.add(0, slot, score, { previousId, canary, victims, claims: claimant.take(slot) });
  return true;
}

const byId = (a: AllocationView, b: AllocationView): number => (a.ID < b.ID ? -1 : Number(a.ID > b.ID));
