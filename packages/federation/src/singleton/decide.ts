// What the leader does next about one singleton's lease, given the plan of which region should run the job. Pure.
// Safety does not depend on it, apart from rule 3 below: the voters decide who holds the lease, and nodes enforce it.
//
// 1. A region requests the lease once a majority of the voters reports the last lease as expired, or as soon as it was
//    released.
// 2. It first waits one TTL for each region that is ahead of it in the plan's order of successors.
// 3. It releases the lease only when its nodes have reported the end of all tasks. Otherwise the lease has to expire.

import { MILLISECOND, type SingletonPolicy } from "@steppe/model";
import type { Ballot, SingletonLease, SingletonReport } from "@steppe/proto";
import { sameLease, sameVoters } from "@steppe/state";
import { allOf, type Handover, type HolderPlan, newestBallot, type Reports, regionsOf } from "../plan/holder.ts";

export interface SingletonCase extends Reports {
  /** `policy` and `plan` are undefined unless the job is a singleton here. */
  readonly policy: SingletonPolicy | undefined;
  readonly plan: HolderPlan | undefined;
  readonly majority: number;
  /** For how long the lease has been seen to be free, and the job not paused. */
  readonly freeForMs: number;
  readonly hasLapsed: boolean;
  readonly hasLostAllocation: boolean;
  /** Whether allocations or launches of the job are meant to run here. */
  readonly isBusy: boolean;
  /**
   * This leader's last failed request for the lease. Some voters now store that request's ballot in place of the last
   * holder's, so the reason for taking the lease can no longer be derived from their votes, and is kept here.
   */
  readonly lastFailure?: { readonly ballot: Ballot; readonly reason: string } | undefined;
}

export type SingletonStep =
  | { readonly kind: "wait" | "keep" | "release" }
  | { readonly kind: "acquire" | "end"; readonly reason: string }
  | ({ readonly kind: "stop" } & Handover);

const WAIT: SingletonStep = { kind: "wait" };
/** How long to wait for the last holder to report why it handed over. Short, because the job runs nowhere meanwhile. */
const REASON_WAIT_MS = 1_000;

export function decideSingleton(given: SingletonCase): SingletonStep {
  const { Lease: lease } = given.here;
  if (lease?.Status === "held") return whileHeld(given, lease);
  if (lease?.Status === "stopping") {
    if (lease.Allocations.length === 0) return { kind: "release" };
    return given.hasLapsed ? { kind: "end", reason: lease.Reason } : WAIT;
  }
  // Work that runs without a lease is left over from an upgrade or a restore, and must be stopped.
  if (given.isBusy) return { kind: "end", reason: lease?.Reason ?? "the region does not hold the lease" };
  return whileStandingBy(given);
}

function whileHeld(given: SingletonCase, { Ballot: ballot }: SingletonLease): SingletonStep {
  const { region, policy, plan, here } = given;
  const stop = (reason: string, successor = region): SingletonStep => ({
    kind: "stop",
    reason,
    successor,
    isStuck: false,
  });
  const isLater = ({ Vote }: SingletonReport) =>
    (Vote?.Ballot?.Epoch ?? 0) >= (ballot?.Epoch ?? 0) && !sameLease(Vote?.Ballot, ballot);
  if (allOf(given).some(isLater)) return stop("a voter has moved on to a later epoch");
  if (given.hasLapsed) return stop("the lease was not renewed in time");
  if (given.hasLostAllocation) return stop("an allocation was lost with its node");
  // As in Nomad, a periodic job's running child outlives a stop of the parent, so keep the lease while busy.
  if (policy === undefined || (here.Job !== "singleton" && !given.isBusy))
    return here.StoppedGlobally ? stop("the job was stopped", "") : stop(`the job was stopped in region "${region}"`);
  if (policy.ttl !== ballot?.TTL) return stop("steppe_failover_after has changed");
  return plan?.handover ? { kind: "stop", ...plan.handover } : { kind: "keep" };
}

function whileStandingBy(given: SingletonCase): SingletonStep {
  const { region, policy, plan, here } = given;
  if (policy === undefined || here.Obstacle !== "" || !isFree(given)) return WAIT;
  if (allOf(given).some((it) => it.StoppedGlobally && it.Rollout > here.Rollout)) return WAIT;
  const ahead = plan?.order.indexOf(region) ?? -1;
  if (ahead < 0 || given.freeForMs < (ahead * policy.ttl) / MILLISECOND) return WAIT;
  const last = newestBallot(allOf(given));
  return awaitsReason(given, last) ? WAIT : { kind: "acquire", reason: reasonFor(given, last) };
}

/** The periodic launch times that the last holder could not start, if it has released the lease to this region. */
export function unstartedLaunches({ region, here, others }: Reports): number[] {
  const last = newestBallot(allOf({ here, others }));
  if (!last?.Released || last.Successor !== region || (here.Lease?.Ballot?.Epoch ?? 0) > last.Epoch) return [];
  const { Ballot, Missed = [] } = (last.Holder === region ? here : others.get(last.Holder))?.Lease ?? {};
  return sameLease(Ballot, last) ? Missed.flatMap((it) => (it.UnstartedIn === last.Epoch ? it.From : [])) : [];
}

/**
 * Whether to wait for the last holder's report, which can arrive after its release. Only that report has the reason for
 * the handover, which the lease history records.
 */
function awaitsReason({ region, others, freeForMs }: SingletonCase, last: Ballot | undefined): boolean {
  if (!last?.Released || last.Successor !== region || !others.has(last.Holder)) return false;
  return freeForMs < REASON_WAIT_MS && releaseReasonOf(others.get(last.Holder)?.Lease, last) === undefined;
}

function releaseReasonOf(lease: SingletonLease | undefined, released: Ballot): string | undefined {
  return sameLease(lease?.Ballot, released) && lease?.Status !== "held" ? lease?.Reason : undefined;
}

/**
 * Whether a request for the lease can succeed. Checked first, because even a failed request moves some voters on to a
 * later epoch, which makes a live holder give up its lease.
 */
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

function reasonFor(given: SingletonCase, last: Ballot | undefined): string {
  const { region, here, others, lastFailure } = given;
  if (lastFailure !== undefined && sameLease(lastFailure.ballot, last)) return lastFailure.reason;
  if (last === undefined || (last.Released && last.Successor === "")) {
    const first = regionsOf(given)[0] ?? region;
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
