// Rule 1 of `plan.ts`: which regions need cover, and how many instances each region can be relied on to run. Pure.
//
// A region is not relied on for extra instances that it has failed to run for the job's failover time. The instances of
// a lost region that has returned count towards the job's total only after its failback, when the other regions hand
// its instances back.
import { ageOf, type FailoverPolicy, MILLISECOND, own } from "@steppe/model";
import type { CoveredRegion, GroupReport, JobReport } from "@steppe/proto";
import { renamed } from "@steppe/state";
import { extrasOf, type ObservedJob } from "../view/observed-jobs.ts";
import { type FederationView, hasPurged, isDraining, isFailed, lostForMs, type Peer } from "../view/view.ts";
import type { NamedRegion, WholeJob } from "./whole-job.ts";

/** If a responding region still lacks a registration after this long, delivery is no longer assumed to be imminent. */
export const DELIVERED_WITHIN_MS = 15_000;

/** One of the job's regions, as this region sees it. */
export interface JobRegion extends NamedRegion {
  readonly isHere: boolean;
  readonly isHeard: boolean;
  /** The region's last report of the job, kept even after its reports stop arriving. */
  readonly job: ObservedJob | undefined;
  /**
   * Set while other regions run the region's instances: from its loss until it has been healthy for the job's failback
   * time.
   */
  readonly cover: CoveredRegion | undefined;
  /** The region is currently lost or draining, so all its instances should run elsewhere. */
  readonly isDown: boolean;
  /** The region is covered only for a group that an update adds. Its other groups have failed back. */
  readonly hasFailedBack: boolean;
}

type Coverage = Pick<JobRegion, "cover" | "isDown" | "hasFailedBack">;
type Seen = Omit<JobRegion, keyof Coverage>;

const NOT_COVERED: Coverage = { cover: undefined, isDown: false, hasFailedBack: false };

export function regionsIn(view: FederationView, job: WholeJob, policy: FailoverPolicy | undefined): JobRegion[] {
  return job.regions.map((named) => {
    const [isHere, peer] = [named.name === view.region, view.peers.get(named.name)];
    const isHeard = isHere || peer?.report !== undefined;
    const seen = { ...named, isHere, isHeard, job: isHere ? job.here : peer?.job(job.key) };
    return { ...seen, ...NOT_COVERED, ...(policy && coverOf(view, job, policy, seen)) };
  });
}

function coverOf(view: FederationView, job: WholeJob, policy: FailoverPolicy, region: Seen): Partial<Coverage> {
  const { name, isHere } = region;
  const covered = job.decided.Covers.find(({ Region }) => Region === name);
  const Since = covered?.Since ?? view.now;
  const coverFor = (Reason: string, Drain = 0) => ({ Region: name, Reason, Since, Drain });
  if (isHere) return view.records.get(name)?.Draining ? { cover: coverFor("draining", Since), isDown: true } : {};
  const reason = whyDown(view, job, policy, region);
  if (reason !== undefined) return { cover: coverFor(reason, drainIn(region.job?.report, name)), isDown: true };
  const hasFailedBack = failsBack(job, policy, region, view.peers.get(name));
  if (covered !== undefined && !hasFailedBack) return { cover: covered };
  const isShort =
    policy.movesUnhealthy && job.here.report.Groups.some((it) => isMovable(view, job, policy, region, it));
  return isShort ? { cover: coverFor("unhealthy"), hasFailedBack } : {};
}

/**
 * How many instances of a group the region can be relied on to run, including its own. `isSettling` is true shortly
 * after a new job version or the start of a failover: regions notice those at slightly different times, so each is
 * assumed to run its share of the instances that failed over.
 */
export function ableOf(job: WholeJob, region: JobRegion, name: string, isSettling: boolean): number {
  const group = groupIn(job, region.job, name);
  if (!isUsable(region) || group === undefined) return 0;
  if (region.isHere) return Infinity;
  const { Wanted, Placed, Healthy, Starting, Held, Blocked } = group;
  if (!region.isHeard) return region.cover ? 0 : Math.min(Placed, Wanted);
  if (region.cover && !region.isDown) return Math.min(Healthy + Starting, Wanted);
  const short = region.job?.shortfall(group.Name, job.failover?.afterMs ?? 0) ?? 0;
  if (Blocked || short > 0) return Math.min(Placed, Wanted - short);
  return isSettling ? Infinity : Wanted - Held;
}

/** Whether the region runs the job, has a node, and is not lost. A draining region is usable as a last resort. */
export function isUsable({ job, isDown, cover }: JobRegion): boolean {
  return job !== undefined && !job.report.Stopped && !job.report.NoNodes && (!isDown || cover?.Reason === "draining");
}

/**
 * Whether the local region may start instances for another region that is not lost, but merely unhealthy. A bad version
 * must not spread, so the local region needs a start version for the group that is proved (some region has completed a
 * healthy deployment of it) or is healthy somewhere now, and must not lack instances itself.
 */
export function mayGrow(
  view: FederationView,
  job: WholeJob,
  { Name, Wanted, Healthy, Starting, Held }: GroupReport,
): boolean {
  const start = job.versions.get(Name);
  if (start === undefined || Healthy + Starting + Held < Wanted) return false;
  const { Rollout, Reverted } = job.here.report;
  const isHealthyIn = (peer: Peer) => {
    const there = peer.report && peer.job(job.key);
    return (
      there?.report.Rollout === Rollout && !!there.report.Reverted === !!Reverted && groupIn(job, there, Name)?.Current
    );
  };
  return job.isProved || start.isEarlier || Healthy > 0 || [...view.peers.values()].some(isHealthyIn);
}

/** Finds a group in another region's report. A region on another job version may have another name for the group. */
export function groupIn({ here }: WholeJob, there: ObservedJob | undefined, name: string): GroupReport | undefined {
  const groups = there?.report.Groups ?? [];
  const itsName = renamed(name, here.report.Groups, groups);
  return groups.find(({ Name }) => Name === itsName);
}

/**
 * The ID of the drain of `region` for which the reporting region has adjusted its instance counts; 0 if there is none.
 * The ID tells one drain of a region from the next.
 */
export function drainIn(report: JobReport | undefined, region: string): number {
  return own(report?.Drains, region) ?? 0;
}

/**
 * How long the other region has had to receive the local region's newest version: the version's age, capped by how long
 * the two regions have been in contact.
 */
export function awaitedForMs({ now }: FederationView, { submitTime, here }: WholeJob, peer: Peer | undefined): number {
  // A registration that changes nothing here creates no version, so also use the registration's timestamp, `Rollout`.
  return Math.min(
    ageOf(submitTime, now) / MILLISECOND,
    ageOf(here.report.Rollout, now) / MILLISECOND,
    peer?.heardForMs ?? Infinity,
  );
}

function whyDown(view: FederationView, job: WholeJob, { afterMs }: FailoverPolicy, region: Seen): string | undefined {
  const { name, membership, job: there } = region;
  const peer = view.peers.get(name);
  if (membership === "removed" || isFailed(view, name)) return "failed";
  if ((lostForMs(view, name) ?? -1) >= afterMs) return "unreachable";
  if (isDraining(peer?.report)) return "draining";
  if ((there?.noNodesForMs ?? -1) >= afterMs) return "no-nodes";
  const lacksJob = there === undefined && peer?.report && peer.registrations && !hasPurged(peer, job.key, job.inForce);
  return lacksJob && awaitedForMs(view, job, peer) >= Math.max(afterMs, DELIVERED_WITHIN_MS) ? "no-job" : undefined;
}

/**
 * Whether instances may move back to the region that they were taken over from. That region must run the local region's
 * newest registration, or a later one. If the local region has reverted the job, any registration qualifies, except
 * those that an operator has reverted.
 */
function failsBack(
  { key, here, inForce, reverted }: WholeJob,
  { failbackMs }: FailoverPolicy,
  { job }: Seen,
  peer: Peer | undefined,
): boolean {
  const { Rollout, Reverted } = here.report;
  if (job === undefined) return hasPurged(peer, key, inForce);
  if ((job.healthyForMs ?? -1) < failbackMs) return false;
  if (reverted.includes(job.report.Rollout)) return job.report.Stopped || job.report.Reverted === true;
  return job.report.Rollout >= Rollout || Reverted === true;
}

/**
 * Whether the other region has lacked some of its own instances for the job's `steppe_failover_after`, and the local
 * region may start them. Instances that it took over from a third region do not count: if those are missing, they are
 * divided among the regions again without a failover of the region itself.
 */
function isMovable(
  view: FederationView,
  job: WholeJob,
  policy: FailoverPolicy,
  region: Seen,
  here: GroupReport,
): boolean {
  const group = groupIn(job, region.job, here.Name);
  const isShort = group !== undefined && (region.job?.shortfall(group.Name, policy.afterMs) ?? 0) > extrasOf(group);
  return isShort && mayGrow(view, job, here);
}
