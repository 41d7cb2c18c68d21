// Plans which one region, the holder, should run a singleton. Pure. Safety does not depend on this: the voting regions
// decide who holds the lease, and the nodes enforce it.
//
// 1. The holder keeps the job until it is not able to run it, and another region is. There is no failback.
// 2. First in line is the last holder's named successor, or else that holder. The job's other regions follow in order.
// 3. The job's count is its holder's, so scaling the holder to 0 pauses the job, and no other region takes it.
// 4. A holder that is stuck (cannot place the job, or keep it healthy), but has some healthy instances, does not hand
//    over to a region that was itself stuck in the last ten TTLs.
// 5. Nor does a stuck holder hand an update that no region has deployed healthily back to a region that has tried it.
//    Each attempt has a new progress deadline, so the deployment would never fail.
import { MILLISECOND } from "@steppe/model";
import type { Ballot, SingletonReport } from "@steppe/proto";
import type { FederationView } from "../view/view.ts";
import { type Singleton, startsEarlier, type WholeJob } from "./whole-job.ts";

export interface HolderPlan {
  /** The regions that can acquire a free lease, in order of priority. */
  readonly order: readonly string[];
  /** Set if this region, as the holder, has to give the job up. */
  readonly handover: Handover | undefined;
  readonly isPaused: boolean;
}

export interface Handover {
  readonly reason: string;
  readonly successor: string;
  /** The holder cannot place the job, or keep it healthy. */
  readonly isStuck: boolean;
}

export interface Reports {
  readonly region: string;
  readonly here: SingletonReport;
  /** Reports of the other responding regions. Undefined for a region that has not reported on this job yet. */
  readonly others: ReadonlyMap<string, SingletonReport | undefined>;
}

export function reportsIn({ region, peers }: FederationView, here: SingletonReport): Reports {
  // Include regions whose first request for a report is still in flight: they are not known to be unreachable.
  const heard = [...peers].filter(([, { report, isPolled }]) => report !== undefined || !isPolled);
  const others = heard.map(
    ([name, { report }]) => [name, report?.Singletons.find((it) => it.Key === here.Key)] as const,
  );
  return { region, here, others: new Map(others) };
}

export function planHolder(view: FederationView, job: WholeJob, singleton: Singleton): HolderPlan {
  const reports = reportsIn(view, singleton.report);
  const { region, here, others } = reports;
  const reportOf = (name: string) => (name === region ? here : others.get(name));
  const last = newestBallot(allOf(reports));
  const { Holder = "", Successor, Released } = last ?? {};
  const isPaused = isPausedBy(last, reportOf(Holder), here.Rollout);
  const first = Successor || (Released ? "" : Holder);
  const couldTake = (name: string) => {
    const report = reportOf(name);
    if (report === undefined) return others.has(name);
    // When the job starts, its registration may still be on the way to the first region, so that region keeps its place
    // in the order.
    return report.Obstacle === "" || (first === "" && report.Rollout < here.Rollout);
  };
  const rank = (name: string) => Number(reportOf(name)?.Draining ?? false);
  const order = rotated(regionsOf(reports), first).filter(couldTake);
  // A new leader would otherwise hand the job to whichever region responds first.
  const hasAskedAll = regionsOf(reports).every((name) => view.peers.get(name)?.isPolled ?? true);
  return {
    order: isPaused ? [] : order.sort((a, b) => rank(a) - rank(b)),
    handover: here.Lease?.Status === "held" && hasAskedAll ? handoverOf(job, singleton, reports) : undefined,
    isPaused,
  };
}

function handoverOf(
  job: WholeJob,
  { policy, hasNoNode, stuckForMs }: Singleton,
  reports: Reports,
): Handover | undefined {
  const { region, here } = reports;
  const ttlMs = policy.ttl / MILLISECOND;
  const { Groups } = job.here.report;
  const because = (why: string, isStuck: boolean, successor: string | undefined) =>
    successor === undefined ? undefined : { reason: `region "${region}" ${why}`, successor, isStuck };
  const [next] = successorsOf(reports);
  if (!regionsOf(reports).includes(region)) return because("is no longer in the job's multiregion block", false, next);
  if (here.Draining) return because("is draining", false, here.Paused ? region : next);
  if (here.Paused) return undefined;
  if (Groups.every(({ Own }) => Own === 0)) return because("has a count of 0", false, next);
  if (hasNoNode && here.Lease?.Allocations.length === 0) return because("has no node for the job", false, next);

  const isTrying = startsEarlier(job) && !job.isProved && job.rollout?.deployment.Status === "running";
  const isUntried = (name: string) => !(isTrying && job.rollout?.lastSeen.get(name)?.Placed);
  const candidates = successorsOf(reports).filter(isUntried);
  const better =
    candidates.find((name) => !reports.others.get(name)?.WasShort) ??
    (Groups.some((it) => it.Healthy > 0) ? undefined : candidates[0]);
  if (stuckForMs >= ttlMs) return because("cannot place the job", true, better);
  // During an update that no region has deployed healthily yet, bad health is more likely the version's fault, so leave
  // the decision to the deployment.
  const isUnhealthy =
    policy.movesUnhealthy && !isTrying && Groups.some(({ Name }) => job.here.shortfall(Name, ttlMs) > 0);
  // An instance counts as missing just before its placement fails, so a job that cannot be placed can count as
  // unhealthy before `stuckForMs` reaches the TTL.
  const why = Groups.some(({ Blocked }) => Blocked) ? "cannot place the job" : "cannot keep the job healthy";
  return isUnhealthy ? because(why, true, better) : undefined;
}

/** The regions that a handover can go to, in order of preference. */
export function successorsOf(reports: Reports): string[] {
  return rotated(regionsOf(reports), reports.region).filter((name) => {
    const report = reports.others.get(name);
    return report?.Obstacle === "" && !report.Draining;
  });
}

/**
 * Whether the last holder paused the job by scaling it to 0. If the holder is lost, its last lease request to the
 * voters, `last`, decides. An operator's handover ends the pause. So does a later registration, even one that removes
 * the holder from the job's regions, and therefore never reaches the holder.
 */
export function isPausedBy(last: Ballot | undefined, holder: SingletonReport | undefined, rollout: number): boolean {
  if (last === undefined || (last.Released && last.Successor !== last.Holder)) return false;
  return (holder?.Paused ?? last.Paused > 0) && (holder?.Rollout ?? last.Paused) >= rollout;
}

/**
 * The job's regions, from the newest registration in any report. The local registration is not enough: a region that
 * was dropped from the job never receives the newer one.
 */
export function regionsOf(reports: Reports): readonly string[] {
  const naming = allOf(reports).filter(({ Regions }) => Regions.length > 0);
  return naming.sort((a, b) => b.Rollout - a.Rollout)[0]?.Regions ?? [];
}

export function allOf({ here, others }: Pick<Reports, "here" | "others">): SingletonReport[] {
  return [here, ...[...others.values()].filter((it) => it !== undefined)];
}

/**
 * The newest ballot (request for the lease) that any voter has accepted. Within an epoch, a release is newer than a
 * renewal, and a renewal that marks the job as paused (scaled to 0) is newer than one that does not.
 */
export function newestBallot(reports: readonly SingletonReport[]): Ballot | undefined {
  return reports
    .flatMap(({ Vote }) => Vote?.Ballot ?? [])
    .sort((a, b) => b.Epoch - a.Epoch || Number(b.Released) - Number(a.Released) || b.Paused - a.Paused)[0];
}

function rotated(regions: readonly string[], first: string): string[] {
  const at = Math.max(0, regions.indexOf(first));
  return [...regions.slice(at), ...regions.slice(0, at)];
}
