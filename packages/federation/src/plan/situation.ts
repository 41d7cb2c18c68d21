// Derives from the view how far the other regions are in a rollout, and in which order the regions take their turns to
// deploy. Pure.
//
// Regions take turns in the job's order, with two exceptions:
//
// 1. Covered regions, whose instances other regions run, go last. Among them, draining regions go first.
// 2. If the regions that the local region cannot reach are a majority, and the version was submitted to one of them,
//    their turns come first.
//
// When a partition heals, a registration can arrive before the reports of the regions that have tried it. The returning
// region waits up to `AWAY_AFTER_MS` for those reports. If the version was submitted to the returning region, the other
// regions wait as long for its report.
import { ageOf, MILLISECOND } from "@steppe/model";
import { type FederationView, isDraining, isFailed, lostForMs, witnessesOf } from "../view/view.ts";
import { awaitedForMs, DELIVERED_WITHIN_MS } from "./able.ts";
import type { Situation } from "./next-step.ts";
import type { Cover, OtherRegion } from "./other-region.ts";
import { phaseOf } from "./turns.ts";
import { type NamedRegion, type Rollout, startsEarlier, type WholeJob } from "./whole-job.ts";

/** A rollout stops waiting for a region that has been silent for this long. */
const AWAY_AFTER_MS = 15_000;
/**
 * A change in which regions are covered reorders the rollout's turns. This is the time for that change to reach all
 * regions, and for any turn that began in the old order to be reported here, over good links.
 */
const ORDER_KNOWN_AFTER_MS = 2_000;

/**
 * Covered regions, whose instances run elsewhere, are skipped, so they deploy last. Among them, draining regions go
 * first, because a region without nodes can get its nodes back before the other regions notice.
 */
const TURN_ORDER = { none: 0, draining: 1, "no-nodes": 2, unhealthy: 2 } as const;

export function situationOf(view: FederationView, job: WholeJob, rollout: Rollout, isWanted: boolean): Situation {
  const covered = coveredRegions(view, job, rollout);
  const rank = ({ name }: NamedRegion) => TURN_ORDER[covered.get(name) ?? "none"];
  const order = job.regions.toSorted((a, b) => rank(a) - rank(b));
  const turn = order.findIndex(({ name }) => name === view.region);
  const others = order
    .filter(({ name }) => name !== view.region)
    .map((it) => otherRegionOf(view, job, rollout, it, covered.get(it.name)));
  const skippers = unheardMajority(view, rollout);
  const { before = [], after = [] } = Object.groupBy(others, ({ name }, position) =>
    position < turn || skippers.includes(name) ? "before" : "after",
  );
  const observed = [job.here, ...job.regions.map(({ name }) => view.peers.get(name)?.job(job.key))];
  const hasFailedHere = rollout.progress.Status === "failed" && startsEarlier(job);
  return {
    ...rollout,
    submitTime: job.submitTime,
    isCovered: covered.has(view.region),
    isOrderNew: observed.some((it) => (it?.sameCoversForMs ?? Infinity) < ORDER_KNOWN_AFTER_MS + (view.slackMs ?? 0)),
    needsProof: isWanted && job.needsProof,
    ownVetoes: hasFailedHere ? [{ Region: view.region, Reason: "failed" }] : [],
    awaitsLease: isWanted && awaitsHolder(view, job),
    lacksNodes: job.failover !== undefined && job.here.report.NoNodes && !rollout.progress.Idle,
    before,
    after,
  };
}

/**
 * Whether a singleton's deployment must wait. A singleton runs only in the region that holds its lease, so until some
 * region does, no region can try the update. A new holder first runs its start version (the last good one). The update
 * waits for that version to be healthy, but for at most one TTL, since the update may be the fix.
 */
function awaitsHolder({ region, now }: FederationView, job: WholeJob): boolean {
  if (job.singleton === undefined) return false;
  const { Vote, Lease } = job.singleton.report;
  const { Released = true, Holder } = Vote?.Ballot ?? {};
  if (Lease?.Status !== "held") return Released || Holder === region;
  const isStarting = job.here.report.Groups.some(
    ({ Name, Blocked, Healthy, Wanted }) =>
      job.versions.get(Name)?.isEarlier && !Blocked && Healthy < Math.min(Wanted, 1),
  );
  return isStarting && ageOf(Lease.Since, now) < job.singleton.policy.ttl;
}

/**
 * The unreachable regions, if they are a majority and the version was submitted to one of them. They will roll out
 * without waiting for the local region, so their turns come first.
 */
function unheardMajority(view: FederationView, { origin = view.region }: Rollout): string[] {
  const unheard = [...view.peers].flatMap(([name, { silentForMs }]) =>
    silentForMs === undefined || isFailed(view, name) ? [] : name,
  );
  return unheard.length >= view.majority && unheard.includes(origin) ? unheard : [];
}

/**
 * The covered regions: those whose instances run elsewhere, according to any region's report. Each reason comes from
 * the covered region's own report, so that all regions agree on the order of the rollout's turns.
 */
function coveredRegions(view: FederationView, job: WholeJob, rollout: Rollout): Map<string, Cover> {
  const { region, peers, records } = view;
  const heard = job.regions.flatMap(({ name }) => (peers.get(name)?.report ? name : []));
  const reportOf = (name: string) => (name === region ? job.here : peers.get(name)?.job(job.key))?.report;
  // Count a region as covered only once some region's report says so. The covered region reads the same reports, so it
  // can always know that the rollout skips it.
  const covered = [region, ...heard].flatMap((name) => reportOf(name)?.Covers ?? []);
  const coverOf = (name: string): Cover => {
    if (records.get(name)?.Draining || isDraining(peers.get(name)?.report)) return "draining";
    return reportOf(name)?.NoNodes ? "no-nodes" : "unhealthy";
  };
  const keepsTurn = (name: string) => coverOf(name) === "unhealthy" && hasBadVersion(view, job, rollout, name);
  return new Map(covered.filter((name) => !keepsTurn(name)).map((name) => [name, coverOf(name)]));
}

/**
 * Whether the region last ran an earlier version that no region proved healthy. That version may be why other regions
 * run its instances, so the rollout does not skip it: otherwise each attempt at a fix would take down one more region.
 */
function hasBadVersion(
  view: FederationView,
  { key, regions }: WholeJob,
  { progress, lastSeen }: Rollout,
  name: string,
): boolean {
  const progressIn = (it: string) =>
    it === view.region ? progress : (view.peers.get(it)?.progress(key) ?? lastSeen.get(it));
  const lastStable = Math.max(...regions.map((it) => progressIn(it.name)?.LastStable ?? 0));
  const lastPlaced = progressIn(name)?.LastPlaced ?? 0;
  return lastStable < lastPlaced && lastPlaced < progress.Rollout;
}

function otherRegionOf(
  view: FederationView,
  job: WholeJob,
  { origin, lastSeen, rejectionBy, progress: { Rollout } }: Rollout,
  { name, membership }: NamedRegion,
  cover: Cover,
): OtherRegion {
  const isOrigin = (origin ?? view.region) === view.region;
  const peer = view.peers.get(name);
  const there = peer?.progress(job.key);
  const { Rollout: itsRollout = -1, Status = "" } = there ?? {};
  const seen = lastSeen.get(name);
  const named = { name, membership, last: seen };
  if (itsRollout > Rollout) return { ...named, kind: "ahead", phase: "over", cover };
  if (itsRollout === Rollout) return { ...named, kind: "current", phase: phaseOf(Status), cover };

  // A wiped region has lost its ACL tokens and rejects every request, even for reports, so its rejection of the job
  // says nothing about the job.
  const isReplaced = membership === "removed" || (job.failover !== undefined && peer?.silentForMs !== undefined);
  const silent = { ...named, rejection: isOrigin && !isReplaced ? rejectionBy(name) : undefined };
  if (peer?.silentForMs !== undefined) {
    const isLost = isFailed(view, name) || lostForMs(view, name) !== undefined;
    const isReached = !isLost && witnessesOf(view, name).length > 0;
    const isAway = isFailed(view, name) || peer.silentForMs >= AWAY_AFTER_MS;
    const record = view.records.get(name);
    // A region must work on its own, so the rollout of a version that was submitted to the local region does not wait
    // for a majority to declare the silent region lost.
    const mayBeRunning = !isLost && (isReached || !isOrigin);
    // When a partition heals, the registration can arrive before the reports of the regions that have tried it.
    const hasJustArrived = ageOf(job.submitTime, view.now) / MILLISECOND < AWAY_AFTER_MS;
    const mayHaveTried = mayBeRunning || (name === origin && !job.isProved);
    return {
      ...silent,
      kind: "unresponsive",
      phase: isAway ? "away" : seen?.Status === "running" ? "running" : "waiting",
      isAwaited: (mayHaveTried && hasJustArrived) || (!isAway && (!peer.isPolled || isReached)),
      unreachableSince: record?.Unreachable && !isReached ? record.Since : undefined,
      mayBeRunning,
    };
  }
  const phase = awaitedForMs(view, job, peer) >= DELIVERED_WITHIN_MS ? "away" : "waiting";
  if (peer === undefined)
    return { ...silent, kind: "behind", phase: membership === "removed" ? "away" : phase, cover: undefined };
  if (there === undefined) return { ...silent, kind: "unreported", phase: "waiting", cover };
  return { ...silent, kind: "behind", phase, cover };
}
