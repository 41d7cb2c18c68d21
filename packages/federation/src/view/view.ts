// What the leader knows of all regions at one moment, and what follows from it. Pure. Failover, rollouts and
// convergence decide from this view alone, so they agree on which regions are lost.
//
// 1. A region is heard while its reports arrive, directly or relayed by a third region.
// 2. A region that does not respond, or rejects the replication token, gets the local region's vote against it: a vote
//    that it is lost.
// 3. A region is lost once a majority of the known regions vote against it, or an operator has failed it. A failed
//    region can no longer vote, so it is counted as voting against other regions.
// 4. Only regions in direct contact count towards a majority; a region whose reports are relayed does not.
//
// Reports are relayed so that all regions see the same progress: a region behind one broken link would otherwise be
// skipped by one neighbour and waited for by another. It still gets the vote against it, because its traffic takes that
// link.

import { MILLISECOND } from "@steppe/model";
import type { RegionRecord, RegionReport, RolloutProgress } from "@steppe/proto";
import type { JobKey } from "@steppe/state";
import type { ObservedJob } from "./observed-jobs.ts";

/**
 * When a partition heals, links return one by one, and each region still has stale votes that the other regions are
 * unreachable. So for this long after a region returns, the age of its votes is capped at the time since its return.
 */
const SETTLE_MS = 5_000;

/** Why a region that responds cannot take part in failover. These texts are stored in `RegionRecord.Problem`. */
export const PROBLEMS = {
  token: "it refuses this region's replication token",
  noReport: "it does not report its status",
} as const;

export interface FederationView {
  readonly region: string;
  /** Unix nanoseconds. */
  readonly now: number;
  /** Each region's reachability and drain status, as recorded in this region's log. */
  readonly records: ReadonlyMap<string, RegionRecord>;
  /** All other known regions. */
  readonly peers: ReadonlyMap<string, Peer>;
  /** How many regions are a majority of the known ones. */
  readonly majority: number;
  /** What the poorest link to another region adds to the time that news may take. */
  readonly slackMs?: number;
}

export interface Peer {
  /**
   * Whether this leader's first request for the region's report has succeeded or failed. Until then, silence means
   * nothing.
   */
  readonly isPolled: boolean;
  /**
   * The time since the region's last report, as far as leaders have observed it. Undefined while its reports
   * arrive.
   */
  readonly silentForMs: number | undefined;
  /** How long the region's reports have been arriving without a break. */
  readonly heardForMs: number;
  readonly isRelayed: boolean;
  /** The latest report. Undefined unless the region responds, and has a leader. */
  readonly report: RegionReport | undefined;
  /**
   * For each job, the number (a timestamp) of the newest registration or all-region stop that the region has applied.
   * Each response gives a new map. Reset after a loss of contact, or after the region was without a leader.
   */
  readonly registrations: ReadonlyMap<JobKey, number> | undefined;
  /**
   * The region's last report of the job. Defined only for jobs with failover, and for service jobs whose `progress` is
   * known.
   */
  job(key: JobKey): ObservedJob | undefined;
  /**
   * The other region's progress in the job's rollout. Defined only while that region responds, and only for jobs that
   * the local region is rolling out, or keeps instances of because a registration moved part of its count elsewhere.
   */
  progress(key: JobKey): RolloutProgress | undefined;
}

/**
 * Whether the local region reaches a majority of the regions. A region that does not may itself be the partitioned one.
 * An operator's `region fail` overrides this check.
 */
export function hasMajority(view: FederationView): boolean {
  return votersOf(view).length + 1 >= view.majority || [...view.peers.keys()].some((name) => isFailed(view, name));
}

/** Whether an operator has run `region fail` for the region, here or in a directly reachable region. */
export function isFailed(view: FederationView, region: string): boolean {
  return !!view.records.get(region)?.Failed || votersOf(view).some(([, report]) => recordOf(report, region)?.Failed);
}

/** For how long a majority of the regions has voted that the region is lost; undefined if there is no such majority. */
export function lostForMs(view: FederationView, region: string): number | undefined {
  const { now, records, peers, majority, slackMs = 0 } = view;
  const ageOf = (vote: RegionRecord | undefined, voterNow: number): number[] => {
    if (vote === undefined || !isVote(vote)) return [];
    const recordedMs = (voterNow - vote.Since) / MILLISECOND;
    if (vote.Unreachable) return [recordedMs];
    // The vote is for a rejected replication token, and has no start time, so use the silence that the local region has
    // observed. Cap it at the age of the vote's record if a broken link may have started that silence earlier.
    const silentForMs = peers.get(region)?.silentForMs;
    if (silentForMs === undefined) return [];
    return [records.get(region)?.Unreachable ? Math.min(silentForMs, recordedMs) : silentForMs];
  };
  const votes = ageOf(records.get(region), now);
  const voters = new Map(votersOf(view));
  for (const [voter, report] of voters) {
    const contact = records.get(voter);
    if (contact?.Unreachable) continue;
    const backForMs = (now - (contact?.Since ?? 0)) / MILLISECOND;
    const believedMs = backForMs < SETTLE_MS + slackMs ? backForMs : Infinity;
    votes.push(...ageOf(recordOf(report, region), report.Now).map((ms) => Math.min(ms, believedMs)));
  }
  if (votes.length === 0) return undefined;
  // Each failed region lowers the number of votes needed, unless it responds again and can vote itself.
  const failed = [...peers.keys()].filter(
    (name) => name !== region && !voters.has(name) && isFailed(view, name),
  ).length;
  return votes.sort((a, b) => b - a)[Math.max(1, majority - failed) - 1];
}

/** Whether the region has had the registration, and no longer reports the job: an operator has purged it there. */
export function hasPurged(peer: Peer | undefined, key: JobKey, rollout: number): boolean {
  return peer?.report !== undefined && peer.job(key) === undefined && (peer.registrations?.get(key) ?? 0) >= rollout;
}

/** The directly reachable regions that report that they can reach `region`. */
export function witnessesOf(view: FederationView, region: string): string[] {
  return votersOf(view).flatMap(([name, report]) => (name === region || isVote(recordOf(report, region)) ? [] : name));
}

/** Whether the record is a vote that the region it describes is lost. */
export function isVote(record: RegionRecord | undefined): boolean {
  return record !== undefined && (record.Unreachable || record.Problem === PROBLEMS.token);
}

export function isDraining(report: RegionReport | undefined): boolean {
  return report?.Regions.some(({ Draining }) => Draining) ?? false;
}

function votersOf({ peers }: FederationView): [string, RegionReport][] {
  return [...peers].flatMap(([name, { report, isRelayed }]) => (report && !isRelayed ? [[name, report]] : []));
}

function recordOf(report: RegionReport, region: string): RegionRecord | undefined {
  return report.Regions.find(({ Region }) => Region === region);
}
