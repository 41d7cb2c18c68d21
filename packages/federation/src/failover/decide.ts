// How many instances of a job this region runs beyond its own. Pure. Every region decides for itself, and where their
// knowledge differs they run too many rather than too few:
//
// 1. A region is covered from when it is lost until it has been healthy for the job's failback time.
// 2. The counts of covered regions that are not healthy are divided among the job's other regions.
// 3. Another region is trusted with its share only while it is heard, covers the same regions and has room. Otherwise
//    it counts with what it has placed, and the rest goes to the others.
// 4. A count goes down only as far as healthy instances elsewhere make up for it. A draining region counts only those
//    that were decided for this drain.
// 5. A region that hears no majority changes nothing.

import { type FailoverPolicy, own, regionsOf, SECOND } from "@steppe/model";
import type { CoveredRegion, GroupReport, Job, JobFailover, JobReport } from "@steppe/proto";
import { jobKey } from "@steppe/state";
import { type Counts, weightOf } from "../regional-jobs/counts.ts";
import { apportion } from "./apportion.ts";
import { isDraining, type PeerJob } from "./peers.ts";
import { isFailed, mayDecide, type Outlook, unreachableForMs } from "./votes.ts";

/** Regions notice a loss at slightly different times. For so long one that lags behind is expected to follow. */
const AGREE_WITHIN = 5 * SECOND;

export interface FailoverCase {
  readonly job: Job;
  readonly policy: FailoverPolicy;
  /** How the job stands in this region. */
  readonly here: JobReport;
  /** What each of the job's regions runs of its own. */
  readonly counts: ReadonlyMap<string, Counts>;
  readonly before: Decision;
}

export type Decision = Pick<JobFailover, "Covers" | "Extra">;

export function decideFailover(outlook: Outlook, given: FailoverCase): Decision {
  if (!mayDecide(outlook)) return unchanged(outlook, given.before);
  const regions = regionsOf(given.job).map((name) => standingOf(outlook, given, name));
  const Covers = regions.flatMap(({ cover }) => cover ?? []);
  if (Covers.length === 0) return { Covers, Extra: [] };
  const extras = given.here.Groups.map((group) => ({
    Name: group.Name,
    Count: extraOf(outlook, given, regions, group),
  }));
  return { Covers, Extra: extras.filter(({ Count }) => Count !== 0) };
}

/** Rule 5. To end its own drain, a region needs nobody's consent. */
function unchanged({ region, records }: Outlook, { Covers, Extra }: Decision): Decision {
  if (records.get(region)?.Draining) return { Covers, Extra };
  return { Covers: Covers.filter((it) => it.Region !== region), Extra: Extra.filter(({ Count }) => Count > 0) };
}

/** One of the job's regions, as judged here. */
interface Standing {
  readonly name: string;
  readonly cover: CoveredRegion | undefined;
  /** Its count has to run elsewhere now. For a covered region that is healthy again, instances are only kept. */
  readonly isDown: boolean;
  readonly isHeard: boolean;
  /** The last one, also if it is no longer heard. */
  readonly report: JobReport | undefined;
}

/** Rule 1. */
function standingOf(outlook: Outlook, { job, policy, here, before }: FailoverCase, name: string): Standing {
  const covered = before.Covers.find(({ Region }) => Region === name);
  const Since = covered?.Since ?? outlook.now;
  const coverFor = (Reason: string, Drain: number) => ({ Region: name, Reason, Since, Drain });
  if (name === outlook.region) {
    const isDown = outlook.records.get(name)?.Draining ?? false;
    return { name, cover: isDown ? coverFor("draining", Since) : undefined, isDown, isHeard: true, report: here };
  }
  const peer = outlook.peers.get(name);
  const there = peer?.job(jobKey(job.Namespace, job.ID));
  const known = { name, isHeard: peer?.report !== undefined, report: there?.report };
  const reason = whyLost(outlook, name, there, policy);
  if (reason !== undefined) return { ...known, cover: coverFor(reason, drainIn(known.report, name)), isDown: true };
  const healthyForMs = there !== undefined && there.report.Rollout >= here.Rollout ? there.healthyForMs : undefined;
  if (covered === undefined || (healthyForMs ?? -1) >= policy.failbackMs)
    return { ...known, cover: undefined, isDown: false };
  // A region that was removed will not return. One that only this region cannot reach may be healthy.
  return { ...known, cover: covered, isDown: peer === undefined || (known.isHeard && healthyForMs === undefined) };
}

function drainIn(report: JobReport | undefined, region: string): number {
  return (report && own(report.Drains, region)) ?? 0;
}

function whyLost(
  outlook: Outlook,
  name: string,
  there: PeerJob | undefined,
  { afterMs }: FailoverPolicy,
): string | undefined {
  if (isFailed(outlook, name)) return "failed";
  if ((unreachableForMs(outlook, name) ?? -1) >= afterMs) return "unreachable";
  if (isDraining(outlook.peers.get(name)?.report)) return "draining";
  return (there?.noNodesForMs ?? -1) >= afterMs ? "no-nodes" : undefined;
}

/** Rules 2 and 4, for one group. */
function extraOf(
  outlook: Outlook,
  given: FailoverCase,
  regions: readonly Standing[],
  { Name, Own, Wanted }: GroupReport,
): number {
  const countOf = ({ name }: Standing) => given.counts.get(name)?.get(Name) ?? 0;
  const groupOf = ({ report }: Standing) => report?.Groups.find((it) => it.Name === Name);
  const down = regions.filter(({ isDown }) => isDown);
  const up = regions.filter(({ isDown }) => !isDown);
  const takers = up.map((it) => ({
    region: it.name,
    weight: weightOf(given.job, it.name, countOf(it)),
    limit: limitOf(outlook, it, groupOf(it), regions),
  }));
  const shares = apportion(sum(down.map(countOf)), takers);

  // Not relied on: what a region runs beyond its share, which it may be about to stop; a region that is still covered,
  // which may be flapping; and one that has not heard of this drain, which may be failing back from an earlier loss.
  const drain = down.find(({ name }) => name === outlook.region)?.cover?.Drain;
  const isReliable = ({ name, cover, report }: Standing) =>
    name !== outlook.region && !cover && (drain === undefined || drainIn(report, outlook.region) === drain);
  const healthyElsewhere = up.map((it) => {
    const group = isReliable(it) ? groupOf(it) : undefined;
    const extra = group === undefined ? 0 : Math.min(group.Healthy, group.Wanted) - group.Own;
    return Math.min(Math.max(extra, 0), shares.get(it.name) ?? 0);
  });
  const uncovered = sum(regions.filter(({ cover }) => cover).map(countOf)) - sum(healthyElsewhere);
  const share = shares.get(outlook.region);
  if (share !== undefined) return Math.max(share, Math.min(Wanted - Own, uncovered));
  // This region is draining. It keeps, or starts again, what nobody else can take.
  const leftOver = sum(down.map(countOf)) - sum([...shares.values()]);
  return Math.max(Math.min(leftOver, Own), Math.min(Wanted, uncovered)) - Own;
}

/** Rule 3. This region goes on wanting its share without room, so that it places it when there is some. */
function limitOf(
  outlook: Outlook,
  { name, isHeard, report }: Standing,
  group: GroupReport | undefined,
  regions: readonly Standing[],
): number {
  if (report === undefined || group === undefined || report.Stopped || report.NoNodes) return 0;
  if (name === outlook.region) return Infinity;
  const agrees = regions.every(
    ({ isDown, cover }) =>
      !isDown || !cover || report.Covers.includes(cover.Region) || outlook.now - cover.Since < AGREE_WITHIN,
  );
  if (isHeard && agrees && !group.Blocked) return Infinity;
  // What it runs for a loss that is not known here cannot be counted twice.
  const isForOthers = report.Covers.some(
    (it) => it !== outlook.region && !regions.find((one) => one.name === it)?.cover,
  );
  return isForOthers ? 0 : Math.max(0, Math.min(group.Placed, group.Wanted) - group.Own);
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
