// Which of a job's regions the others run instances for. Pure. Rules 1 and 2 of `decide.ts`.
import { type FailoverPolicy, own } from "@steppe/model";
import type { CoveredRegion, GroupReport, Job, JobFailover, JobReport } from "@steppe/proto";
import { jobKey } from "@steppe/state";
import type { Counts } from "../regional-jobs/counts.ts";
import { extrasOf, type ObservedJob } from "../view/observed-jobs.ts";
import { type FederationView, isDraining, isFailed, lostForMs } from "../view/view.ts";

export interface Decision extends Pick<JobFailover, "Covers" | "Extra"> {
  /** By group and region: since when it has wanted less than its share, in Unix nanoseconds. Not stored. */
  readonly lagging: ReadonlyMap<string, number>;
}

export interface FailoverCase {
  readonly job: Job;
  readonly policy: FailoverPolicy;
  /** The job in this region. */
  readonly here: JobReport;
  readonly shortfallHere: ObservedJob["shortfall"];
  /** Each region's own counts. */
  readonly counts: ReadonlyMap<string, Counts>;
  readonly before: Decision;
}

/** One of the job's regions, as this region sees it. */
export interface JobRegion {
  readonly name: string;
  readonly cover: CoveredRegion | undefined;
  /** Its whole count has to run elsewhere now. For a covered region that is healthy again, extras are only kept. */
  readonly isDown: boolean;
  readonly isHeard: boolean;
  /** The last one, also if it is no longer heard. */
  readonly report: JobReport | undefined;
  readonly shortfall: ObservedJob["shortfall"];
}

export function jobRegionOf(view: FederationView, given: FailoverCase, name: string): JobRegion {
  const { job, policy, here, before } = given;
  const covered = before.Covers.find(({ Region }) => Region === name);
  const Since = covered?.Since ?? view.now;
  const coverFor = (Reason: string, Drain: number) => ({ Region: name, Reason, Since, Drain });
  if (name === view.region) {
    const isDown = view.records.get(name)?.Draining ?? false;
    const cover = isDown ? coverFor("draining", Since) : undefined;
    return { name, cover, isDown, isHeard: true, report: here, shortfall: given.shortfallHere };
  }
  const peer = view.peers.get(name);
  const there = peer?.job(jobKey(job.Namespace, job.ID));
  const isHeard = peer?.report !== undefined;
  const known = { name, isHeard, report: there?.report, shortfall: there?.shortfall ?? (() => 0) };
  const reason = whyLost(view, name, there, policy);
  if (reason !== undefined) return { ...known, cover: coverFor(reason, drainIn(known.report, name)), isDown: true };

  const healthyForMs = there && acceptsFailback(here, there.report) ? there.healthyForMs : undefined;
  if (covered === undefined || (healthyForMs ?? -1) >= policy.failbackMs) {
    const isShort = known.report?.Groups.some((group) => movableShortfall(view, given, known, group) > 0);
    return { ...known, cover: isShort ? coverFor("unhealthy", 0) : undefined, isDown: false };
  }
  // A region that was removed will not return. One that only this region cannot hear may be healthy.
  const isStillDown = covered.Reason !== "unhealthy" && isHeard && healthyForMs === undefined;
  return { ...known, cover: covered, isDown: peer === undefined || isStillDown };
}

/** The drain of `region` that the reporting region has decided its counts for. */
export function drainIn(report: JobReport | undefined, region: string): number {
  return (report && own(report.Drains, region)) ?? 0;
}

function whyLost(
  view: FederationView,
  name: string,
  there: ObservedJob | undefined,
  { afterMs }: FailoverPolicy,
): string | undefined {
  if (isFailed(view, name)) return "failed";
  if ((lostForMs(view, name) ?? -1) >= afterMs) return "unreachable";
  if (isDraining(view.peers.get(name)?.report)) return "draining";
  return (there?.noNodesForMs ?? -1) >= afterMs ? "no-nodes" : undefined;
}

/** Work returns to a region that runs this registration or a later one. After a revert here, to any but the reverted one. */
function acceptsFailback(here: JobReport, there: JobReport): boolean {
  if (there.Rollout !== here.Rollout) return there.Rollout > here.Rollout || here.Reverted === true;
  // Older releases do not report a revert.
  return !here.Reverted || there.Stopped || there.Reverted !== false;
}

/** How much of a reachable region's own count has to run elsewhere, for a job that opts in. */
export function movableShortfall(
  view: FederationView,
  given: FailoverCase,
  { shortfall }: Pick<JobRegion, "shortfall">,
  group: GroupReport,
): number {
  const { Name, Blocked } = group;
  const { job, policy } = given;
  if (!policy.movesUnhealthy) return 0;
  // What it lacks of its extras is passed on as a share, whether or not the job opts in.
  const missing = shortfall(Name, policy.afterMs) - extrasOf(group);
  // A lack of capacity says nothing against a version that has been stable.
  return missing > 0 && ((Blocked && job.Stable) || isHealthySomewhere(view, given, Name)) ? missing : 0;
}

/** Whether the version that this region would start is healthy anywhere. The scheduler prefers what is healthy here. */
function isHealthySomewhere(view: FederationView, { job, here }: FailoverCase, group: string): boolean {
  const groupIn = (report: JobReport) => report.Groups.find(({ Name }) => Name === group);
  if (groupIn(here)?.Healthy) return true;
  return [...view.peers.values()].some((peer) => {
    const there = peer.report && peer.job(jobKey(job.Namespace, job.ID))?.report;
    return there?.Rollout === here.Rollout && !!there.Reverted === !!here.Reverted && groupIn(there)?.Current;
  });
}
