import type { DeploymentState, TaskGroup } from "@steppe/proto";
import { type AllocationView, groupOf } from "@steppe/state";
import { STOP } from "../plan/stop-reasons.ts";
import { canariesWanted } from "./canaries.ts";
import type { GroupCase } from "./case.ts";
import type { GroupChanges, Later, Stop, Wanted } from "./changes.ts";
import { desiredUpdates } from "./desired-updates.ts";
import { awaitingReplacement, disconnectOf, isStoppedAtLeisure, present, survivor } from "./disconnect.ts";
import { type GroupFailover, missingInstance } from "./failover.ts";
import { firstPlacements } from "./first-placements.ts";
import { NameIndexes } from "./names.ts";
import { isComplete, type Pace, paceOf } from "./pace.ts";
import { dueTime, mayReschedule, replacementOf } from "./replacement.ts";
import { beginGroup, isCanarying, isCanaryOf } from "./rollout.ts";
import { type Bucket, classify, followsPolicy, isGone } from "./rules.ts";
import { takeSurplus } from "./surplus.ts";

/** What a group of a service or batch job is compared under. */
export interface GroupOptions extends GroupCase {
  readonly group: TaskGroup;
  /** The group's count, with what this region has taken over from others or drained. */
  readonly count: number;
  /** Only for a job that asks for regional failover. */
  readonly failover?: GroupFailover | undefined;
  /** Whether an older allocation may take the new version over where it is. */
  readonly mayStay: (allocation: AllocationView) => boolean;
}

export type Sorted = Record<Bucket, AllocationView[]>;

/** Compares a group with its allocations. Only decides: nothing is placed yet. */
export function reconcileGroup(allocations: readonly AllocationView[], given: GroupOptions): GroupChanges {
  return (allocations.length === 0 ? firstPlacements(given) : undefined) ?? compareGroup(allocations, given);
}

/** The same for any allocations. */
export function compareGroup(allocations: readonly AllocationView[], given: GroupOptions): GroupChanges {
  const options = given.rollout.pending ? standing(given) : given;
  // In a drained region, canaries are surplus like the rest.
  const isCanary = (it: AllocationView) => options.count > 0 && isCanaryOf(it, options.rollout);
  const canaries = sort(allocations.filter(isCanary), options);
  const others = allocations.filter((it) => !isCanary(it));
  const sorted = sort(others, options);
  const both = [sorted, canaries];
  const reunions = both.map((it) => reunite(it, options));
  const surplus = takeSurplus(sorted, options);
  const divided = divideKept(sorted.keep, options);
  const begun = beginning(allocations, divided, given);
  const kept = options.rollout.pending ? holdAll(divided) : divided;
  const pace = paceOf(options, sorted, begun);
  const added = [...moves(sorted, pace, options), ...additions(sorted, pace, options)];
  const replaced = kept.destructive.slice(0, Math.max(0, pace.destructiveMax - added.filter((it) => !it.extra).length));
  const waiting = kept.destructive.slice(replaced.length);
  const { abandoned = [], held = [] } = Object.groupBy(waiting, (it) =>
    pace.held && options.failover?.isAbandoned(it) ? "abandoned" : "held",
  );
  const staying = [...kept.current, ...kept.inPlace, ...held, ...canaries.keep];
  const stay = new Set(staying);
  const changes = {
    group: options.group,
    stops: [
      ...reunions.flatMap(({ stops }) => stops),
      ...surplus.map((it) => stopOf(it, options)),
      ...both.flatMap((it) => stopsOf(it, options)),
    ],
    inPlace: kept.inPlace,
    staying,
    wanted: [
      ...updatesOf(replaced, sorted, kept),
      ...abandoned.map((it) => ({ ...updateOf(it, it.NameIndex), ...versionFor(it, pace, options) })),
      ...added,
      ...canariesWanted(canaries, kept.destructive, sorted, pace, options),
    ],
    later: both.flatMap((it) => laterOf(it, options)),
    disconnects: both.flatMap(({ disconnect }) => disconnect),
    timeouts: both.flatMap((it) => timeoutsOf(it, options)),
    reconnects: reunions.flatMap(({ back }) => back).filter((it) => stay.has(it)),
    heldBack: held.length,
    begun,
  };
  return {
    ...changes,
    desired: desiredUpdates(changes, both),
    complete: isComplete(changes, both, options),
  };
}

/** Where other regions come first, it is as in a deployment that is paused, also before there is one. */
export function standing(options: GroupOptions): GroupOptions {
  if (options.failover && options.rollout.status === "failed") return options;
  return { ...options, rollout: { ...options.rollout, status: "paused" } };
}

/** Nothing takes the new version over before its time, not even where it is. */
function holdAll({ current, inPlace, destructive }: Kept): Kept {
  return { current, inPlace: [], destructive: [...destructive, ...inPlace] };
}

/** A group that the job does not have, or any group of a stopped one. */
export function dismissGroup(allocations: Iterable<AllocationView>, of: Omit<GroupCase, "group">): Stop[] {
  return stopsOf(sort(allocations, { ...of, group: undefined }), of);
}

/** By name, so that what the state iterates over in another order gives the same plan. */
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

interface Reunion {
  readonly stops: Stop[];
  /** Put among those to keep. */
  readonly back: AllocationView[];
}

/** What is back meets what was placed in its stead: of each name one goes on. */
function reunite(sorted: Sorted, { updates }: GroupOptions): Reunion {
  const finished = new Set(sorted.done.map(({ NameIndex }) => NameIndex));
  // What ended well while it was unknown leaves its replacement nothing to do.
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

/** Of one whose node is down nothing more will be heard. One that has failed is not lost. */
function stopOf(allocation: AllocationView, { view }: Pick<GroupCase, "view">): Stop {
  const isLost = isGone(view.nodes.get(allocation.NodeID)) && allocation.ClientStatus !== "failed";
  return { allocation, reason: isLost ? STOP.lost : STOP.notNeeded };
}

export interface Kept {
  readonly current: AllocationView[];
  readonly inPlace: AllocationView[];
  readonly destructive: AllocationView[];
}

/** In name order, so the same ones go first in every step of an update. */
function divideKept(kept: readonly AllocationView[], { updates, mayStay }: GroupOptions): Kept {
  const current = kept.filter((it) => updates.of(it) === "none");
  const older = kept.filter((it) => updates.of(it) !== "none");
  const inPlace = older.filter((it) => updates.of(it) === "in-place" && mayStay(it));
  const inPlaceSet = new Set(inPlace);
  return { current, inPlace, destructive: older.filter((it) => !inPlaceSet.has(it)) };
}

/**
 * The group's part of a deployment that begins: where its version is new to it, or something has
 * to change. Canaries are tried only where something would be replaced.
 */
export function beginning(
  allocations: readonly AllocationView[],
  { inPlace, destructive }: Pick<Kept, "inPlace" | "destructive">,
  { group, count, rollout, updates, failover }: GroupOptions,
): DeploymentState | undefined {
  if (!rollout.deploys) return undefined;
  const isOutdated = inPlace.length + destructive.length > 0;
  // What was taken over on an older version catches up, now that other regions have proved this one.
  if (failover && rollout.status === "done" && isOutdated) return beginGroup(group, failover.own, 0);
  if (rollout.status !== "none" || (count === 0 && !failover?.regional)) return undefined;
  if (!isOutdated && allocations.some((it) => updates.isCurrent(it))) return undefined;
  return beginGroup(group, failover?.own ?? count, destructive.length > 0 ? (group.Update?.Canary ?? 0) : 0);
}

/** Each under its name, unless a promoted canary has it. */
function updatesOf(replaced: readonly AllocationView[], sorted: Sorted, { current }: Kept): Wanted[] {
  const names = new NameIndexes(present(sorted).map(({ NameIndex }) => NameIndex));
  const held = new Set(current.map(({ NameIndex }) => NameIndex));
  return replaced.map((it) => updateOf(it, held.has(it.NameIndex) ? names.lowest() : it.NameIndex));
}

function updateOf(allocation: AllocationView, nameIndex: number): Wanted {
  return { nameIndex, previous: allocation, stop: { allocation, reason: STOP.updating } };
}

/** What leaves a draining node is placed elsewhere under its name, its history of failures with it. */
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
 * Up to the count: replacements of the failed, then of the lost and the unknown, then whatever is
 * missing, unless that is held back.
 */
function additions(sorted: Sorted, pace: Pace, options: GroupOptions): Wanted[] {
  const there = present(sorted);
  const names = new NameIndexes(there.map(({ NameIndex }) => NameIndex));
  const lost = sorted.lost.filter((it) => !isStoppedAtLeisure(it));
  let room = Math.max(0, options.count - there.length);
  const wanted: Wanted[] = [];
  for (const previous of [...sorted.replace, ...lost, ...awaitingReplacement(sorted)].slice(0, room)) {
    const replacement = replacementOf(previous, names.prefer(previous.NameIndex), options);
    wanted.push({ ...replacement, ...versionFor(previous, pace, options) });
    room -= 1;
  }
  const outdated = new Map(sorted.outdated.map((it) => [it.NameIndex, it]));
  const missing = (): Wanted => {
    const nameIndex = names.lowest();
    // The link hands on a sticky disk. A new version starts with no history of failures.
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
 * While canaries are tried, or other regions come first, what takes the place of an older allocation is as old. With
 * failover, an unproved version does not start again meanwhile.
 */
function versionFor(
  previous: AllocationView,
  pace: Pace,
  { view, updates, rollout, failover }: GroupOptions,
): Pick<Wanted, "version"> {
  if (pace.held && failover?.fallback && !failover.isProved(previous)) return { version: failover.fallback };
  const update = updates.of(previous);
  if (rollout.pending ? update === "none" : !isCanarying(pace.state) || update !== "destructive") return {};
  const { Namespace, JobID, Job } = previous;
  const version = view.jobs.get(Namespace, JobID)?.version(Job.Version);
  return version === undefined || version.CreateIndex !== Job.CreateIndex ? {} : { version };
}

/** Those that no open evaluation waits for yet. */
function laterOf({ wait, lost, migrate }: Sorted, options: GroupOptions): Later[] {
  const { view } = options;
  const unwatched = wait.filter(({ FollowupEvalID }) => view.evaluations.get(FollowupEvalID)?.Status !== "pending");
  const stopped = migrate.filter((it) => followsPolicy(it) && mayReschedule(it, options));
  return [
    ...[...unwatched, ...stopped].map((allocation) => ({ allocation, at: dueTime(allocation, options) })),
    ...lost.filter(isStoppedAtLeisure).map((allocation) => stoppedLater(allocation, options)),
  ];
}

/** The node stops it after being cut off for so long, and stopping takes its time. */
function stoppedLater(allocation: AllocationView, { now }: GroupOptions): Later {
  const timeouts =
    groupOf(allocation.Job, allocation.TaskGroup)?.Tasks.map(({ KillTimeout }) => KillTimeout ?? 0) ?? [];
  const stopAfter = disconnectOf(allocation)?.StopOnClientAfter ?? 0;
  return { allocation, at: now + stopAfter + Math.max(0, ...timeouts) };
}

/** When to give up what is unknown, for those that no open evaluation waits for yet. */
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
