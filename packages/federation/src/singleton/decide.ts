// What the leader does next about one singleton. Pure. Safety does not depend on it, apart from rule 4: the voters decide
// who holds the lease, and the nodes enforce it. These rules only choose who asks, and when the holder lets go.
//
// 1. A region asks once a majority reports the last lease as expired, or as soon as it was released.
// 2. The successor that the last holder named goes first, else that holder, then the job's following regions.
//    A region waits one TTL for each that is ahead of it and could take the job.
// 3. The holder keeps the lease until it cannot, or is told to hand it over. Nothing moves back.
// 4. It releases the lease only when its nodes have reported the end of all tasks. Otherwise the lease has to expire.

import { MILLISECOND, type SingletonPolicy } from "@steppe/model";
import type { Ballot, SingletonLease, SingletonReport } from "@steppe/proto";
import { sameLease, sameVoters } from "@steppe/state";

export interface SingletonCase {
  readonly region: string;
  /** Undefined unless the job is a singleton here. */
  readonly policy: SingletonPolicy | undefined;
  /** Of the job, in its order. */
  readonly regions: readonly string[];
  readonly here: SingletonReport;
  /** Of the other regions that are heard. Undefined for one that has not reported on this job yet. */
  readonly others: ReadonlyMap<string, SingletonReport | undefined>;
  readonly majority: number;
  /** For how long the lease has been seen to be free. */
  readonly freeForMs: number;
  /** For how long the holder has failed to place any allocation. */
  readonly blockedForMs: number;
  readonly hasLapsed: boolean;
  readonly hasLostAllocation: boolean;
  /** Whether allocations or launches of the job are meant to run here. */
  readonly isBusy: boolean;
  /** This leader's last failed request for the lease. It has replaced the last holder's ballot at some voters. */
  readonly lastFailure?: { readonly ballot: Ballot; readonly reason: string } | undefined;
}

export type SingletonStep =
  | { readonly kind: "wait" | "keep" | "release" }
  | { readonly kind: "acquire" | "end"; readonly reason: string }
  | { readonly kind: "stop"; readonly reason: string; readonly successor: string };

const WAIT: SingletonStep = { kind: "wait" };
/** The job runs nowhere meanwhile, so a report that takes longer is not worth waiting for. */
const REASON_WAIT_MS = 1_000;

export function decideSingleton(given: SingletonCase): SingletonStep {
  const { Lease: lease } = given.here;
  if (lease?.Status === "held") return whileHeld(given, lease);
  if (lease?.Status === "stopping") {
    if (lease.Allocations.length === 0) return { kind: "release" };
    return given.hasLapsed ? { kind: "end", reason: lease.Reason } : WAIT;
  }
  // Left from an upgrade or a restore.
  if (given.isBusy) return { kind: "end", reason: lease?.Reason ?? "the region does not hold the lease" };
  return whileStandingBy(given);
}

function whileHeld(given: SingletonCase, { Ballot: ballot }: SingletonLease): SingletonStep {
  const { region, policy, here } = given;
  const stop = (reason: string, successor = region): SingletonStep => ({ kind: "stop", reason, successor });
  const isLater = ({ Vote }: SingletonReport) =>
    (Vote?.Ballot?.Epoch ?? 0) >= (ballot?.Epoch ?? 0) && !sameLease(Vote?.Ballot, ballot);
  if (reportsOf(given).some(isLater)) return stop("a voter has moved on to a later epoch");
  if (given.hasLapsed) return stop("the lease was not renewed in time");
  if (given.hasLostAllocation) return stop("an allocation was lost with its node");
  // As in Nomad, a launch outlives the stop of its parent.
  if (policy === undefined || (here.Job !== "singleton" && !given.isBusy))
    return here.StoppedGlobally ? stop("the job was stopped", "") : stop(`the job was stopped in region "${region}"`);
  if (policy.ttl !== ballot?.TTL) return stop("steppe_failover_after has changed");
  const next = successorOf(given);
  if (next !== undefined && here.Draining) return stop(`region "${region}" is draining`, next);
  if (next !== undefined && given.blockedForMs >= policy.ttl / MILLISECOND)
    return stop(`region "${region}" cannot place the job`, next);
  return { kind: "keep" };
}

/** The region that a handover goes to, unless the operator names one. */
export function successorOf(given: Pick<SingletonCase, "region" | "regions" | "others">): string | undefined {
  return rotated(given.regions, given.region).find((name) => {
    const report = given.others.get(name);
    return report !== undefined && report.Obstacle === "" && !report.Draining;
  });
}

function whileStandingBy(given: SingletonCase): SingletonStep {
  const { region, policy, regions, here, others } = given;
  if (policy === undefined || here.Obstacle !== "" || !isFree(given)) return WAIT;
  if (reportsOf(given).some((it) => it.StoppedGlobally && it.Rollout > here.Rollout)) return WAIT;
  const last = newestBallot(reportsOf(given));
  const first = last === undefined ? "" : last.Successor || (last.Released ? "" : last.Holder);
  const couldTake = (name: string) => {
    const report = name === region ? here : others.get(name);
    if (report === undefined) return others.has(name);
    // When the job starts, its registration may still be on the way to the first region.
    return report.Obstacle === "" || (first === "" && report.Rollout < here.Rollout);
  };
  const isDraining = (name: string) => Number((name === region ? here : others.get(name))?.Draining ?? false);
  const order = rotated(regions, first)
    .filter(couldTake)
    .sort((a, b) => isDraining(a) - isDraining(b));
  const ahead = order.indexOf(region);
  if (ahead < 0 || given.freeForMs < (ahead * policy.ttl) / MILLISECOND) return WAIT;
  return awaitsReason(given, last) ? WAIT : { kind: "acquire", reason: reasonFor(given, last) };
}

/** A release can overtake the holder's report, which alone says why it handed over. The lease's history keeps that reason. */
function awaitsReason({ region, others, freeForMs }: SingletonCase, last: Ballot | undefined): boolean {
  if (!last?.Released || last.Successor !== region || !others.has(last.Holder)) return false;
  return freeForMs < REASON_WAIT_MS && releaseReasonOf(others.get(last.Holder)?.Lease, last) === undefined;
}

function releaseReasonOf(lease: SingletonLease | undefined, released: Ballot): string | undefined {
  return sameLease(lease?.Ballot, released) && lease?.Status !== "held" ? lease?.Reason : undefined;
}

/** Whether asking for the lease can succeed. A request that fails may cost the holder its lease. */
export function isFree(given: Pick<SingletonCase, "policy" | "here" | "others" | "majority">): boolean {
  const { policy, here, others, majority } = given;
  if (policy === undefined) return false;
  const reports = [here, ...policy.voters.flatMap((name) => others.get(name) ?? [])];
  const last = newestBallot(reports);
  const isOpen = ({ Vote, Expired }: SingletonReport) =>
    Expired || Vote?.Ballot?.Released || (last?.Released && sameLease(Vote?.Ballot, last));
  const needed = isFounded(policy, reports) ? majority : policy.voters.length;
  return Boolean(isOpen(here)) && reports.filter(isOpen).length >= needed;
}

/** Whether these voters have granted a lease before. */
export function isFounded({ voters: Voters }: SingletonPolicy, reports: readonly SingletonReport[]): boolean {
  return reports.some(({ Vote }) => Vote?.Founded && Vote.Ballot !== undefined && sameVoters(Vote.Ballot, { Voters }));
}

function reasonFor({ region, regions, here, others, lastFailure }: SingletonCase, last: Ballot | undefined): string {
  if (lastFailure !== undefined && sameLease(lastFailure.ballot, last)) return lastFailure.reason;
  if (last === undefined || (last.Released && last.Successor === "")) {
    const first = regions[0] ?? region;
    if (first === region) return "it is the job's first region";
    const obstacle = others.get(first)?.Obstacle || (others.get(first)?.Draining ? "it is draining" : "it did not ask");
    return `the job's first region "${first}" did not take it: ${obstacle}`;
  }
  if (!last.Released) return `the lease of region "${last.Holder}" expired`;
  const report = last.Holder === region ? here : others.get(last.Holder);
  const lease = report?.Lease;
  if (report !== undefined && last.Successor === last.Holder && !sameLease(lease?.Ballot, last))
    return `the lease was free, and an earlier request of region "${last.Holder}" failed`;
  const why = releaseReasonOf(lease, last);
  return `region "${last.Holder}" released the lease${why === undefined ? "" : `: ${why}`}`;
}

export function reportsOf({ here, others }: Pick<SingletonCase, "here" | "others">): SingletonReport[] {
  return [here, ...[...others.values()].filter((it) => it !== undefined)];
}

/** Of one epoch, a release is newer than a renewal. */
export function newestBallot(reports: readonly SingletonReport[]): Ballot | undefined {
  return reports
    .flatMap(({ Vote }) => Vote?.Ballot ?? [])
    .sort((a, b) => b.Epoch - a.Epoch || Number(b.Released) - Number(a.Released))[0];
}

function rotated(regions: readonly string[], first: string): string[] {
  const at = Math.max(0, regions.indexOf(first));
  return [...regions.slice(at), ...regions.slice(0, at)];
}
