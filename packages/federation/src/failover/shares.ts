// Divides what covered regions cannot run of one task group among the others. Pure. Rules 3 and 4 of `decide.ts`.
import { SECOND } from "@steppe/model";
import type { GroupReport } from "@steppe/proto";
import { weightOf } from "../regional-jobs/counts.ts";
import type { FederationView } from "../view/view.ts";
import { apportion } from "./apportion.ts";
import { type FailoverCase, type JobRegion, movableShortfall } from "./covers.ts";

/** Regions notice a loss at slightly different times. For so long one that lags behind is expected to follow. */
const AGREE_WITHIN = 5 * SECOND;

/** A region, with its counts of the group. */
export interface GroupRegion extends JobRegion {
  readonly own: number;
  readonly group: GroupReport | undefined;
}

export interface Shares {
  /** By region, how many instances it should want, its own included. */
  readonly targets: ReadonlyMap<string, number>;
  /** See `Decision.lagging`. */
  readonly lagging: [key: string, since: number][];
}

export function sharesOf(
  view: FederationView,
  given: FailoverCase,
  regions: readonly GroupRegion[],
  groupName: string,
): Shares {
  const keyOf = ({ name }: JobRegion) => `${groupName}/${name}`;
  const laggingSince = (it: JobRegion) => given.before.lagging.get(keyOf(it)) ?? view.now;
  const distrusted = regions.filter((it) => view.now - laggingSince(it) >= AGREE_WITHIN);
  const targets = targetsOf(view, given, regions, distrusted);
  const isLagging = (it: GroupRegion) => {
    if (it.name === view.region || !it.isHeard || it.group === undefined) return false;
    if (regions.some(({ name, isDown }) => isDown && !it.report?.Covers.includes(name))) return true;
    // Its target is what it wants as long as it is distrusted, so it is measured by the one that it would have.
    const others = distrusted.filter((other) => other !== it);
    const ifTrusted = others.length === distrusted.length ? targets : targetsOf(view, given, regions, others);
    return it.group.Wanted < (ifTrusted.get(it.name) ?? 0);
  };
  return { targets, lagging: regions.filter(isLagging).map((it) => [keyOf(it), laggingSince(it)]) };
}

/**
 * A region goes on wanting its share of the lost counts when it cannot run it, so that it starts it once it can. What
 * others fail to run goes on top, to regions that run all that they want.
 */
function targetsOf(
  view: FederationView,
  given: FailoverCase,
  regions: readonly GroupRegion[],
  distrusted: readonly GroupRegion[],
): Map<string, number> {
  const room = (it: GroupRegion) => roomOf(view, it, regions, distrusted.includes(it));
  const missingIn = ({ group, shortfall }: GroupRegion) => (group ? shortfall(group.Name, given.policy.afterMs) : 0);
  const healthyRoom = (it: GroupRegion) =>
    Math.min(room(it), it.group && missingIn(it) > 0 ? it.group.Wanted - missingIn(it) : Infinity);
  const shortOf = (it: GroupRegion) =>
    it.cover && !it.isDown && it.group ? movableShortfall(view, given, it, it.group) : 0;
  const lost = sum(regions.map((it) => (it.isDown ? it.own : 0)));
  const moved = lost + sum(regions.map(shortOf));
  const targets = divide(given, regions, moved, healthyRoom);
  const ofLost = divide(given, regions, lost, room);
  const ifNoneFailed = moved === lost ? ofLost : divide(given, regions, moved, room);
  for (const it of regions.filter(({ name }) => targets.has(name))) {
    // Were it to drop what it fails to run, it would no longer be short, and would be given the same share again.
    const kept = missingIn(it) > 0 ? Math.min(it.group?.Wanted ?? 0, ifNoneFailed.get(it.name) ?? 0) : 0;
    targets.set(it.name, Math.max(targets.get(it.name) ?? 0, ofLost.get(it.name) ?? 0, kept));
  }
  return targets;
}

/** Draining regions get only what no other region can take. */
function divide(
  { job }: FailoverCase,
  regions: readonly GroupRegion[],
  count: number,
  roomIn: (region: GroupRegion) => number,
): Map<string, number> {
  const up = regions.filter(({ isDown }) => !isDown);
  const extras = apportion(
    count,
    up.map((it) => ({ region: it.name, weight: weightOf(job, it.name, it.own), limit: roomIn(it) - it.own })),
  );
  const draining = regions.filter(({ isDown, isHeard, cover }) => isDown && isHeard && cover?.Reason === "draining");
  const kept = apportion(
    count - sum([...extras.values()]),
    draining.map((it) => ({ region: it.name, weight: it.own, limit: roomIn(it) })),
  );
  return new Map([...kept, ...up.map(({ name, own }) => [name, own + (extras.get(name) ?? 0)] as const)]);
}

/** How many instances a region can be counted on to place, its own included. */
function roomOf(
  view: FederationView,
  { name, isHeard, report, group }: GroupRegion,
  regions: readonly JobRegion[],
  isDistrusted: boolean,
): number {
  if (report === undefined || group === undefined || report.Stopped || report.NoNodes) return 0;
  if (name === view.region || (isHeard && !isDistrusted && !group.Blocked)) return Infinity;
  // What it runs for a loss that is not known here cannot be counted twice.
  const isForOthers = report.Covers.some((it) => it !== view.region && !regions.find((one) => one.name === it)?.cover);
  return Math.min(group.Placed, group.Wanted, isForOthers ? group.Own : Infinity);
}

export function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
