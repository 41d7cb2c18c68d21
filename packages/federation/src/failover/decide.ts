// How many instances of a job this region runs beyond its own count. Pure. Every region decides for itself, and where
// their views differ they run too many rather than too few:
//
// 1. A region is covered from when it is lost until it has been healthy for the job's failback time.
// 2. If the job opts in, so is a region that has been short of healthy instances, while the version is healthy somewhere.
// 3. What covered regions cannot run is divided among the job's other regions, and last among draining ones.
// 4. Another region is trusted with its share only while it is heard, wants that share, has capacity and keeps it healthy.
//    Otherwise it counts with what it does run, and the rest goes to the others.
// 5. A count goes down only as far as healthy instances elsewhere keep the job's total.
// 6. A region that hears no majority changes nothing.

import { regionsOf, SECOND } from "@steppe/model";
import type { GroupReport } from "@steppe/proto";
import { type FederationView, hasMajority } from "../view/view.ts";
import { type Decision, drainIn, type FailoverCase, type JobRegion, jobRegionOf } from "./covers.ts";
import { type GroupRegion, sharesOf, sum } from "./shares.ts";

/** A region that responds and still lacks a job after this time has purged or rejected it. */
const DELIVERED_WITHIN = 20 * SECOND;

export const NO_DECISION: Decision = { Covers: [], Extra: [], lagging: new Map() };

export function decideFailover(view: FederationView, given: FailoverCase): Decision {
  if (!hasMajority(view)) return unchanged(view, given.before);
  const regions = regionsOf(given.job).map((name) => jobRegionOf(view, given, name));
  const Covers = regions.flatMap(({ cover }) => cover ?? []);
  if (Covers.length + given.before.Extra.length === 0) return NO_DECISION;
  const groups = given.here.Groups.map((group) => decideGroup(view, given, regions, group));
  return {
    Covers,
    Extra: groups.flatMap(({ Name, Count }) => (Count === 0 ? [] : { Name, Count })),
    lagging: new Map(groups.flatMap(({ lagging }) => lagging)),
  };
}

/** Rule 6. To end its own drain, a region needs no majority. */
function unchanged({ region, records }: FederationView, { Covers, Extra }: Decision): Decision {
  if (records.get(region)?.Draining) return { ...NO_DECISION, Covers, Extra };
  const others = Covers.filter((it) => it.Region !== region);
  return { ...NO_DECISION, Covers: others, Extra: Extra.filter(({ Count }) => Count > 0) };
}

/** `Count` is what is added to the group's own count here. */
function decideGroup(
  view: FederationView,
  given: FailoverCase,
  jobRegions: readonly JobRegion[],
  { Name, Own, Wanted }: GroupReport,
): { Name: string; Count: number; lagging: [string, number][] } {
  const regions = jobRegions.map((it) => ({
    ...it,
    own: given.counts.get(it.name)?.get(Name) ?? 0,
    group: it.report?.Groups.find((group) => group.Name === Name),
  }));
  const { targets, lagging } = sharesOf(view, given, regions, Name);
  const total = sum(regions.map((it) => (takesPart(view, given, it) ? it.own : 0)));
  const drain = regions.find(({ name }) => name === view.region)?.cover?.Drain;
  const healthyElsewhere = regions.map((it) => {
    if (it.name === view.region) return 0;
    // The extras of a region that has not heard of this drain may be left from an earlier loss, and about to stop.
    const knowsDrain = drain === undefined || drainIn(it.report, view.region) === drain;
    return Math.min(reliableIn(it), knowsDrain ? (targets.get(it.name) ?? 0) : it.own);
  });
  const needed = Math.min(Wanted, total - sum(healthyElsewhere));
  return { Name, Count: Math.max(targets.get(view.region) ?? 0, needed) - Own, lagging };
}

/** The count of a region that is unknown, or will not run the job, is not waited for. */
function takesPart(view: FederationView, { job }: FailoverCase, { name, cover, isHeard, report }: JobRegion): boolean {
  if (name === view.region || cover !== undefined) return true;
  return view.peers.has(name) && (!isHeard || report !== undefined || view.now - job.SubmitTime < DELIVERED_WITHIN);
}

/** Rule 5. A covered region may be flapping, so it counts only after its failback, or for what it runs while it is short. */
function reliableIn({ cover, isHeard, group, shortfall }: GroupRegion): number {
  if (!isHeard || group === undefined) return 0;
  const isReliable = cover === undefined || (cover.Reason === "unhealthy" && shortfall(group.Name, 0) > 0);
  return isReliable ? Math.min(group.Healthy, group.Wanted) : 0;
}
