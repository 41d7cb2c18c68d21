import type { DeploymentState, TaskGroup } from "@steppe/proto";
import { type AllocationView, groupOf } from "@steppe/state";
import { STOP } from "../plan/stop-reasons.ts";
import { canariesWanted } from "./canaries.ts";
import type { GroupCase } from "./case.ts";
import type { GroupChanges, Later, Stop, Wanted } from "./changes.ts";
import { desiredUpdates } from "./desired-updates.ts";
import { awaitingReplacement, disconnectOf, present, stopsOnClient, survivor } from "./disconnect.ts";
import { missingInstance } from "./failover.ts";
import { firstPlacements } from "./first-placements.ts";
import { NameIndexes } from "./names.ts";
import { isComplete, type Pace, paceOf } from "./pace.ts";
import { dueTime, mayReschedule, replacementOf } from "./replacement.ts";
import { beginGroup, isCanarying, isCanaryOf } from "./rollout.ts";
import { type Bucket, classify, followsPolicy, isGone } from "./rules.ts";
import { takeSurplus } from "./surplus.ts";

/** The inputs for reconciling one group of a service or batch job. */
export interface GroupOptions extends GroupCase {
  readonly group: TaskGroup;
  /** The group's count, plus the instances taken over from other regions, minus the instances drained to them. */
  readonly count: number;
  /** Whether an outdated allocation may stay on its node for an in-place update. */
  readonly mayStay: (allocation: AllocationView) => boolean;
}

export type Sorted = Record<Bucket, AllocationView[]>;

/** Compares a group with its allocations and returns the necessary changes. Nodes are chosen later. */
export function reconcileGroup(allocations: readonly AllocationView[], given: GroupOptions): GroupChanges {
  return (allocations.length === 0 ? firstPlacements(given) : undefined) ?? compareGroup(allocations, given);
}

/** The general path of `reconcileGroup`, for any number of allocations. */
export function compareGroup(allocations: readonly AllocationView[], given: GroupOptions): GroupChanges {
  const options = given.rollout.pending ? asPaused(given) : given;
  // In a drained region the count is 0, and canaries are surplus like all other allocations.
  const isCanary = (it: AllocationView) => options.count > 0 && isCanaryOf(it, options.rollout);
  const canaries = sort(allocations.filter(isCanary), options);
  const others = allocations.filter((it) => !isCanary(it));
  const sorted = sort(others, options);
  const both = [sorted, canaries];
  const reconnections = both.map((it) => reconcileReconnecting(it, options));
  const surplus = takeSurplus(sorted, options);
  const divided = divideKept(sorted.keep, options);
  const begun = newDeploymentState(allocations, { ...divided, failed: [...sorted.spent, ...sorted.wait] }, given);
  const kept = options.rollout.pending ? holdAll(divided) : divided;
  const pace = paceOf(options, sorted, begun);
  const names = new NameIndexes(present(sorted).map(({ NameIndex }) => NameIndex));
  const added = [...moves(sorted, pace, options), ...additions(sorted, names, pace, options)];
  const tried = added.filter((it) => !it.extra && it.version === undefined);
  const replaced = kept.destructive.slice(0, Math.max(0, pace.destructiveMax - tried.length));
  const waiting = kept.destructive.slice(replaced.length);
  const isAbandoned = (it: AllocationView) => pace.held && options.failover?.isAbandoned(it);
  const abandoned = [...kept.current, ...waiting].filter(isAbandoned);
  const held = waiting.filter((it) => !isAbandoned(it));
  const staying = [...kept.current.filter((it) => !isAbandoned(it)), ...kept.inPlace, ...held, ...canaries.keep];
  const stay = new Set(staying);
  const changes = {
    group: options.group,
    stops: [
      ...reconnections.flatMap(({ stops }) => stops),
      ...[...surplus, ...withoutSuccessor(sorted, added, pace)].map((it) => stopOf(it, options)),
      ...both.flatMap((it) => stopsOf(it, options)),
    ],
    inPlace: kept.inPlace,
    staying,
    wanted: [
      ...updatesOf(replaced, names, kept),
      ...abandoned.map((it) => ({ ...updateOf(it, it.NameIndex), ...versionFor(it, pace, options) })),
      ...added,
      ...canariesWanted(canaries, kept.destructive, sorted, pace, options),
    ],
    later: both.flatMap((it) => laterOf(it, options)),
    disconnects: both.flatMap(({ disconnect }) => disconnect),
    timeouts: both.flatMap((it) => timeoutsOf(it, options)),
    reconnects: reconnections.flatMap(({ back }) => back).filter((it) => stay.has(it)),
    heldBack: held.length,
    begun,
  };
  return {
    ...changes,
    desired: desiredUpdates(changes, both),
    complete: isComplete(changes, both, options),
  };
}

/**
 * The failures of older versions that the full group has no place for, as when a promoted canary has taken the name.
 * Unless they are stopped, they count again in every later rollout, and can never be garbage-collected.
 */
function withoutSuccessor({ outdated }: Sorted, added: readonly Wanted[], { held }: Pace): AllocationView[] {
  if (held || outdated.length === 0) return [];
  const succeeded = new Set(added.map(({ previous }) => previous));
  return outdated.filter((it) => !succeeded.has(it));
}

/** Treats a rollout that waits for other regions as paused, even before its deployment exists. */
export function asPaused(options: GroupOptions): GroupOptions {
  if (options.failover && options.rollout.status === "failed") return options;
  return { ...options, rollout: { ...options.rollout, status: "paused" } };
}

/** Reclassifies in-place updates as destructive, so that a pending rollout holds them back too. */
function holdAll({ current, inPlace, destructive }: Kept): Kept {
  return { current, inPlace: [], destructive: [...destructive, ...inPlace] };
}

/** The stops for a group that was removed from the job, or for any group of a stopped job. */
export function dismissGroup(allocations: Iterable<AllocationView>, of: Omit<GroupCase, "group">): Stop[] {
  return stopsOf(sort(allocations, { ...of, group: undefined }), of);
}

/**
 * Classifies allocations into buckets, each sorted by name so that the state's iteration order cannot affect the plan.
 */
function sort(allocations: Iterable<AllocationView>, of: GroupCase): Sorted {
  const sorted: Sorted = {
    ignore: [],
    done: [],
    spent: [],
    wait: [],
    replace: [],
    outdated: [],
    lost: [],
    stop: [],
    disconnect: [],
    unknown: [],
    reconnect: [],
    migrate: [],
    retire: [],
    keep: [],
  };
  for (const allocation of allocations) sorted[classify(allocation, of)].push(allocation);
  sorted.ignore = [];
  for (const bucket of Object.values(sorted)) bucket.sort(byName);
  return sorted;
}

interface Reconnection {
  readonly stops: Stop[];
  /** The reconnected allocations that continue. They were added to the `keep` or `migrate` bucket. */
  readonly back: AllocationView[];
}

/** Resolves reconnected allocations against their replacements: one allocation of each name continues. */
function reconcileReconnecting(sorted: Sorted, { updates }: GroupOptions): Reconnection {
  const finished = new Set(sorted.done.map(({ NameIndex }) => NameIndex));
  // If a batch allocation completed while it was unknown, its replacement is no longer needed.
  const needless = sorted.keep.filter(({ NameIndex }) => finished.has(NameIndex));
  sorted.keep = sorted.keep.filter(({ NameIndex }) => !finished.has(NameIndex));
  const stops: Stop[] = needless.map((allocation) => ({ allocation, reason: STOP.reconnected }));
  const back: AllocationView[] = [];
  if (sorted.reconnect.length === 0) return { stops, back };
  const nameOf = ({ NameIndex }: AllocationView) => NameIndex;
  const there = { keep: Map.groupBy(sorted.keep, nameOf), migrate: Map.groupBy(sorted.migrate, nameOf) };
  for (const returned of sorted.reconnect) {
    const rivals = [there.keep, there.migrate].map((it) => it.get(returned.NameIndex) ?? []);
    const rival = rivals.flat()[0];
    const isDone = finished.has(returned.NameIndex);
    const goesOn = !isDone && (rival === undefined || survivor(returned, rival, updates) === returned);
    const stopped = goesOn ? rival : returned;
    if (stopped !== undefined) stops.push({ allocation: stopped, reason: STOP.reconnected });
    if (!goesOn) continue;
    rivals.find((it) => it.length > 0)?.shift();
    const into = there[returned.Migrate ? "migrate" : "keep"];
    const ofName = into.get(returned.NameIndex);
    if (ofName === undefined) into.set(returned.NameIndex, [returned]);
    else ofName.push(returned);
    back.push(returned);
  }
  sorted.keep = [...there.keep.values()].flat().sort(byName);
  sorted.migrate = [...there.migrate.values()].flat().sort(byName);
  return { stops, back };
}

function stopsOf({ lost, stop, migrate, retire }: Sorted, of: Pick<GroupCase, "view">): Stop[] {
  return [
    ...lost.map((allocation) => ({ allocation, reason: STOP.lost })),
    ...stop.map((allocation) => stopOf(allocation, of)),
    ...migrate.map((allocation) => ({ allocation, reason: STOP.migrating })),
    ...retire.map((allocation) => ({ allocation, reason: STOP.drained })),
  ];
}

/** An allocation on a down node is marked lost, as the node will not report again. A failed allocation stays failed. */
function stopOf(allocation: AllocationView, { view }: Pick<GroupCase, "view">): Stop {
  const isLost = isGone(view.nodes.get(allocation.NodeID)) && allocation.ClientStatus !== "failed";
  return { allocation, reason: isLost ? STOP.lost : STOP.notNeeded };
}

export interface Kept {
  readonly current: AllocationView[];
  readonly inPlace: AllocationView[];
  readonly destructive: AllocationView[];
}

/** Splits by kind of update. Keeps name order, so that every step of a rollout picks allocations in the same order. */
function divideKept(kept: readonly AllocationView[], { updates, mayStay }: GroupOptions): Kept {
  const current = kept.filter((it) => updates.of(it) === "none");
  const older = kept.filter((it) => updates.of(it) !== "none");
  const inPlace = older.filter((it) => updates.of(it) === "in-place" && mayStay(it));
  const inPlaceSet = new Set(inPlace);
  return { current, inPlace, destructive: older.filter((it) => !inPlaceSet.has(it)) };
}

/**
 * The group's state in a new deployment, or undefined if the group needs none. A deployment begins if the group has
 * outdated allocations, or none of the current version. Canaries are used only for destructive updates. As in
 * Nomad, the deployment's total leaves out the `failed` allocations that this pass does not replace.
 */
export function newDeploymentState(
  allocations: readonly AllocationView[],
  { inPlace, destructive, failed = [] }: Pick<Kept, "inPlace" | "destructive"> & { failed?: readonly AllocationView[] },
  { group, count, rollout, updates, failover }: GroupOptions,
): DeploymentState | undefined {
  if (!rollout.deploys) return undefined;
  const isOutdated = inPlace.length + destructive.length > 0;
  // A failover has started instances of an older version. Update them, now that the current version has been healthy.
  if (failover && rollout.status === "done" && isOutdated) return beginGroup(group, failover.own, 0);
  const total = failover ? count : Math.max(count - failed.length, inPlace.length + destructive.length);
  if (rollout.status !== "none" || (total === 0 && !failover?.regional)) return undefined;
  if (!isOutdated && allocations.some((it) => updates.isCurrent(it))) return undefined;
  return beginGroup(group, failover?.own ?? total, destructive.length > 0 ? (group.Update?.Canary ?? 0) : 0);
}

/**
 * The placements for destructive updates. Each keeps its predecessor's name, unless a promoted canary has that name.
 */
function updatesOf(replaced: readonly AllocationView[], names: NameIndexes, { current }: Kept): Wanted[] {
  const held = new Set(current.map(({ NameIndex }) => NameIndex));
  return replaced.map((it) => updateOf(it, held.has(it.NameIndex) ? names.lowest() : it.NameIndex));
}

function updateOf(allocation: AllocationView, nameIndex: number): Wanted {
  return { nameIndex, previous: allocation, stop: { allocation, reason: STOP.updating } };
}

/** The replacements for migrating allocations. Each keeps its predecessor's name and reschedule history. */
function moves({ migrate }: Sorted, pace: Pace, options: GroupOptions): Wanted[] {
  return migrate
    .filter((it) => !followsPolicy(it))
    .map((previous) => ({
      nameIndex: previous.NameIndex,
      previous,
      tracker: previous.RescheduleTracker,
      ...versionFor(previous, pace, options),
    }));
}

/**
 * The placements that fill the group up to its count: replacements for failed allocations, then for lost and unknown
 * allocations, then new allocations unless the rollout holds them back.
 */
function additions(sorted: Sorted, names: NameIndexes, pace: Pace, options: GroupOptions): Wanted[] {
  const lost = sorted.lost.filter((it) => !stopsOnClient(it));
  let room = Math.max(0, options.count - present(sorted).length);
  const wanted: Wanted[] = [];
  for (const previous of [...sorted.replace, ...lost, ...awaitingReplacement(sorted)].slice(0, room)) {
    const replacement = replacementOf(previous, names.prefer(previous.NameIndex), options);
    wanted.push({ ...replacement, ...versionFor(previous, pace, options) });
    room -= 1;
  }
  const outdated = new Map(sorted.outdated.map((it) => [it.NameIndex, it]));
  const missing = (): Wanted => {
    const nameIndex = names.lowest();
    // Linking to the failed predecessor passes on its sticky disk. The new version starts with no reschedule history.
    const previous = outdated.get(nameIndex);
    return previous === undefined ? { nameIndex } : updateOf(previous, nameIndex);
  };
  const { count, failover } = options;
  if (failover === undefined) {
    while (!pace.held && room-- > 0) wanted.push(missing());
    return wanted;
  }
  for (let position = count - room; position < count; position++) {
    const instance = missingInstance(position, pace.held, failover);
    if (instance !== undefined) wanted.push({ ...missing(), ...instance });
  }
  return wanted;
}

/**
 * The job version for the replacement of `previous`; empty for the current version. A multiregion job gets its start
 * version, unless a deployment is trying the current one. Without a proved version, as in other jobs, a replacement keeps
 * its predecessor's version while canaries await promotion or the rollout waits for other regions.
 */
function versionFor(
  previous: AllocationView,
  pace: Pace,
  { view, job, updates, rollout, failover }: GroupOptions,
): Pick<Wanted, "version"> {
  if (failover?.fallback) return pace.held || failover.isUnplaceable ? { version: failover.fallback } : {};
  if (failover && job.Proved && !isCanarying(pace.state)) return {};
  const update = updates.of(previous);
  if (rollout.pending ? update === "none" : !isCanarying(pace.state) || update !== "destructive") return {};
  const { Namespace, JobID, Job } = previous;
  const version = view.jobs.get(Namespace, JobID)?.version(Job.Version);
  return version === undefined || version.CreateIndex !== Job.CreateIndex ? {} : { version };
}

/** The allocations whose replacement is delayed, and that have no pending follow-up evaluation yet. */
function laterOf({ wait, lost, migrate }: Sorted, options: GroupOptions): Later[] {
  const { view } = options;
  const unwatched = wait.filter(({ FollowupEvalID }) => view.evaluations.get(FollowupEvalID)?.Status !== "pending");
  const stopped = migrate.filter((it) => followsPolicy(it) && mayReschedule(it, options));
  return [
    ...[...unwatched, ...stopped].map((allocation) => ({ allocation, at: dueTime(allocation, options) })),
    ...lost.filter(stopsOnClient).map((allocation) => stoppedLater(allocation, options)),
  ];
}

/** Delays a replacement until the node has stopped the allocation: `stop_on_client_after` plus the kill timeout. */
function stoppedLater(allocation: AllocationView, { now }: GroupOptions): Later {
  const timeouts =
    groupOf(allocation.Job, allocation.TaskGroup)?.Tasks.map(({ KillTimeout }) => KillTimeout ?? 0) ?? [];
  const stopAfter = disconnectOf(allocation)?.StopOnClientAfter ?? 0;
  return { allocation, at: now + stopAfter + Math.max(0, ...timeouts) };
}

/** The `lost_after` deadlines of the unknown allocations that have no pending follow-up evaluation yet. */
function timeoutsOf({ disconnect, unknown }: Sorted, { view, now }: GroupOptions): Later[] {
  const unwatched = unknown.filter(
    ({ ClientStatus, FollowupEvalID }) =>
      ClientStatus === "unknown" && view.evaluations.get(FollowupEvalID)?.Status !== "pending",
  );
  const after = (allocation: AllocationView, since: number): Later => ({
    allocation,
    at: since + (disconnectOf(allocation)?.LostAfter ?? 0),
  });
  return [...disconnect.map((it) => after(it, now)), ...unwatched.map((it) => after(it, it.UnknownSince))];
}

function byName(a: AllocationView, b: AllocationView): number {
  if (a.NameIndex !== b.NameIndex) return a.NameIndex - b.NameIndex;
  return a.ID < b.ID ? -1 : Number(a.ID > b.ID);
}
