// What the leader knows of all regions at one moment, and what follows from it. Pure. Failover, rollouts and convergence
// decide from this view alone, so they agree on which regions are lost.
//
// 1. A region is heard while its reports arrive, directly or relayed by a third region.
// 2. A region that does not respond, or rejects the replication token, gets this region's vote against it.
// 3. A region is lost once a majority of the known regions vote against it, or an operator has failed it.
//    A failed region can no longer vote, so it is counted with those that do.
// 4. Only direct contact counts towards a majority.

import { MILLISECOND } from "@steppe/model";
import type { RegionRecord, RegionReport, RolloutProgress } from "@steppe/proto";
import type { JobKey } from "@steppe/state";
import type { ObservedJob } from "./observed-jobs.ts";

/**
 * When a partition heals, its links come back one by one, and each region still has old votes against the others. So a
 * region that was unreachable itself is believed only for as long as it has been back, up to this time.
 */
const SETTLE_MS = 5_000;

/** Why a region that responds cannot take part in failover. Records store these texts. */
export const PROBLEMS = {
  logVersion: "its log version is not raised yet",
  token: "it refuses this region's replication token",
  noReport: "it does not report its status and may run an older version",
} as const;

export interface FederationView {
  readonly region: string;
  /** Unix nanoseconds. */
  readonly now: number;
  /** From this region's log. */
  readonly records: ReadonlyMap<string, RegionRecord>;
  /** All other known regions. */
  readonly peers: ReadonlyMap<string, Peer>;
  /** How many regions are a majority of the known ones. */
  readonly majority: number;
}

export interface Peer {
  /** Whether the first request of this term has ended. Until then, silence means nothing. */
  readonly isPolled: boolean;
  /** For how long it has not been heard, counted from the start of the term at most. Undefined while it is heard. */
  readonly silentForMs: number | undefined;
  /** For how long it has been heard without a break. */
  readonly heardForMs: number;
  readonly isRelayed: boolean;
  /** Undefined unless it is heard, and has a leader that takes part in failover. */
  readonly report: RegionReport | undefined;
  /** The newest list of its registrations, since it was last silent or without a leader. Each response makes a new map. */
  readonly registrations: ReadonlyMap<JobKey, number> | undefined;
  /** Only for jobs with failover, and for the service jobs that `progress` is known of. */
  job(key: JobKey): ObservedJob | undefined;
  /** Only while it is heard, and for jobs that this region is rolling out or keeps moved counts of. */
  progress(key: JobKey): RolloutProgress | undefined;
}

export function majorityOf(regions: number): number {
  return Math.floor(regions / 2) + 1;
}

/** A region that hears too few others may be the one that is partitioned. Only an operator can tell it otherwise. */
export function hasMajority(view: FederationView): boolean {
  return votersOf(view).length + 1 >= view.majority || [...view.peers.keys()].some((name) => isFailed(view, name));
}

/** Whether an operator declared the region lost, here or in a region that is heard. */
export function isFailed(view: FederationView, region: string): boolean {
  return !!view.records.get(region)?.Failed || votersOf(view).some(([, report]) => recordOf(report, region)?.Failed);
}

/** For how long a majority has voted against the region; undefined if there is no such majority. */
export function lostForMs(view: FederationView, region: string): number | undefined {
  const { now, records, peers, majority } = view;
  const ageOf = (vote: RegionRecord | undefined, voterNow: number): number[] => {
    if (vote === undefined || !isVote(vote)) return [];
    const recordedMs = (voterNow - vote.Since) / MILLISECOND;
    if (vote.Unreachable) return [recordedMs];
    // A record does not say since when the token is rejected, so this region's own observation stands in. A broken link
    // may have caused that silence earlier.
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
    const believedMs = backForMs < SETTLE_MS ? backForMs : Infinity;
    votes.push(...ageOf(recordOf(report, region), report.Now).map((ms) => Math.min(ms, believedMs)));
  }
  if (votes.length === 0) return undefined;
  // A failed region that is back, as far as this one can tell, has its own vote again.
  const failed = [...peers.keys()].filter(
    (name) => name !== region && !voters.has(name) && isFailed(view, name),
  ).length;
  return votes.sort((a, b) => b - a)[Math.max(1, majority - failed) - 1];
}

/** Whether the region has had the registration, and no longer reports the job: an operator has purged it there. */
export function hasPurged(peer: Peer | undefined, key: JobKey, rollout: number): boolean {
  return peer?.report !== undefined && peer.job(key) === undefined && (peer.registrations?.get(key) ?? 0) >= rollout;
}

/** The regions that this one reaches, and that say that they reach `region`. */
export function witnessesOf(view: FederationView, region: string): string[] {
  return votersOf(view).flatMap(([name, report]) => (name === region || isVote(recordOf(report, region)) ? [] : name));
}

/** Whether the record is a vote against its region. */
export function isVote(record: RegionRecord | undefined): boolean {
  return record !== undefined && (record.Unreachable || record.Problem === PROBLEMS.token);
}

export function isDraining(report: RegionReport | undefined): boolean {
  return report?.Regions.some(({ Draining }) => Draining) ?? false;
}

/** Releases up to 3dc1b24a neither relay reports, nor move a covered region to the end of a rollout. */
export function isOlderRelease(report: RegionReport | undefined): boolean {
  return !report?.Region;
}

function votersOf({ peers }: FederationView): [string, RegionReport][] {
  return [...peers].flatMap(([name, { report, isRelayed }]) => (report && !isRelayed ? [[name, report]] : []));
}

function recordOf(report: RegionReport, region: string): RegionRecord | undefined {
  return report.Regions.find(({ Region }) => Region === region);
}
