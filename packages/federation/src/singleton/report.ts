// Builds a region's report on a singleton: the region's vote on who holds the job's lease, its own lease, and whether
// it could run the job.

import { ageOf, countIn, FENCING_DRIVERS, own, regionsOf, singletonPolicyOf, singletonTimingOf } from "@steppe/model";
import type { Ballot, Node, SingletonReport } from "@steppe/proto";
import type { NodeLiveness } from "@steppe/server";
import { type AllocationView, isSingleton, type JobKey, type JobView, type StateView, sameVoters } from "@steppe/state";
import { stopsEverywhere } from "../regional-jobs/differences.ts";
import { newestRegistration } from "../regional-jobs/registrations.ts";
import { hasNodeToStart } from "../view/job-report.ts";
import { isVote } from "../view/view.ts";
import type { LeaseRules } from "./rules.ts";

/**
 * For this many TTLs after a region gave up the job because it could not place it or keep it healthy, a region that
 * holds the lease and has healthy instances does not hand the job over to that region.
 */
const SHORT_FOR_TTLS = 10;

interface Reporter {
  readonly region: string;
  readonly state: StateView;
  readonly nodes: NodeLiveness;
  readonly rules: LeaseRules;
}

export function singletonReportOf(Key: JobKey, reporter: Reporter, Expired: boolean): SingletonReport {
  const { state, region } = reporter;
  const [entry, vote, lease] = [state.jobs.byKey.get(Key), state.votes.get(Key), state.singletons.get(Key)];
  const registration = state.registrations.get(Key);
  const isReady = (node: Node | undefined) => node?.Status === "ready";
  const canFence = (node: Node | undefined) => isReady(node) && own(node?.Attributes, FENCING_DRIVERS) !== undefined;
  // Zero the fields that change with each renewal, so that reports differ only when something has happened.
  const Vote = vote && {
    ...vote,
    Index: 0,
    Time: 0,
    Ballot: vote.Ballot && { ...vote.Ballot, Reserved: 0, Accounted: 0 },
  };
  return {
    Key,
    Vote,
    Expired,
    // Omit the history: other regions do not need it, and they poll several times a second.
    Lease: lease && { ...lease, History: [] },
    Obstacle: obstacleOf(entry, reporter) ?? "",
    Draining: state.regions.get(region)?.Draining ?? false,
    Rollout: Math.max(entry?.rollout ?? 0, registration?.Rollout ?? 0),
    StoppedGlobally:
      registration?.Write !== undefined && stopsEverywhere(registration.Write) && (entry?.job.Stop ?? true),
    Job: kindOf(state, entry),
    OldNodes: state.nodes.nodes.some(isReady) && !state.nodes.nodes.some(canFence),
    Regions: regionsOf(newestRegistration(state, Key)?.Job ?? entry?.job ?? { Multiregion: undefined }),
    Paused: isPaused(state, entry),
    WasShort: lease?.Short === true && ageOf(lease.Since, state.time) < SHORT_FOR_TTLS * (lease.Ballot?.TTL ?? 0),
  };
}

/**
 * Marks the ballot (this region's lease request to the voting regions) as paused if the job is scaled to 0 here, so
 * that the voters know of the pause if this region is lost.
 */
export function withPause(state: StateView, ballot: Ballot): Ballot {
  const entry = state.jobs.byKey.get(ballot.Key);
  return entry && isPaused(state, entry) ? { ...ballot, Paused: entry.rollout } : ballot;
}

function isPaused(state: StateView, entry: JobView | undefined): boolean {
  if (entry === undefined || entry.job.Stop || entry.job.TaskGroups.some(({ Count }) => Count !== 0)) return false;
  const submitted = newestRegistration(state, entry.key)?.Job;
  return submitted?.TaskGroups.some((group) => countIn(submitted, entry.job.Region, group) > 0) ?? false;
}

function kindOf(state: StateView, entry: JobView | undefined): string {
  if (entry === undefined) return "none";
  if (isSingleton(state, entry.job)) return entry.job.Stop ? "stopped" : "singleton";
  return entry.job.Stop && [...entry.allocations].every((it) => it.clientTerminal) ? "stopped" : "ordinary";
}

function obstacleOf(entry: JobView | undefined, { region, state, nodes, rules }: Reporter): string | undefined {
  const policy = entry && singletonPolicyOf(entry.job);
  if (entry === undefined || policy === undefined) return "it does not have the job";
  const { job, key } = entry;
  if (job.Stop) return "the job is stopped there";
  const groups = job.TaskGroups.filter(({ Count }) => Count !== 0);
  if (groups.length === 0) return "its count is 0";
  const promised = state.votes.get(key)?.Ballot;
  if (promised && !sameVoters(promised, { Voters: policy.voters })) return "its version of the job names other voters";
  const reached = policy.voters.filter((name) => name === region || !isVote(state.regions.get(name)));
  if (reached.length < rules.majorityOf(policy.voters.length)) return "it cannot reach a majority of the voters";
  // Heartbeats do not show that a node can run the job: a lease expires before a dead node's heartbeat times out, and a
  // node that can send but not receive never times out. Neither node reports the end of its tasks, so their allocations
  // stay in the lease's `Allocations`. Exclude such nodes while the next region gets its chance at the lease.
  const { Allocations = [], Status, Since = 0 } = state.singletons.get(key) ?? {};
  const hasJustEnded = Status === "ended" && ageOf(Since, state.time) < 2 * policy.ttl;
  const isQuiet = (id: string) => hasJustEnded || nodes.heardAgoMs(id) > singletonTimingOf(policy.ttl).signalAfterMs;
  const isAlive = (id: string) =>
    !nodes.isSilent(id) && !(Allocations.some(({ NodeID }) => NodeID === id) && isQuiet(id));
  const unplaceable = groups.find((group) => !hasNodeToStart(state, entry, group, isAlive));
  return unplaceable && `it has no node that can run group "${unplaceable.Name}" under a lease`;
}

/** Whether the allocation's node went down without reporting that the allocation ended. */
export function isLost(allocation: AllocationView | undefined): boolean {
  return allocation?.ClientStatus === "lost" || allocation?.ClientStatus === "unknown";
}
