// What a region tells the others about a singleton: its vote, its lease, and whether it could take the job.

import type { NodeLiveness } from "@steppe/control";
import { FENCING_DRIVERS, own, singletonPolicyOf, singletonTimingOf } from "@steppe/model";
import type { Node, SingletonReport } from "@steppe/proto";
import { type AllocationView, isSingleton, type JobKey, type JobView, type StateView, sameVoters } from "@steppe/state";
import { hasFeasibleNode } from "../view/job-report.ts";
import { isVote } from "../view/view.ts";
import type { LeaseRules } from "./rules.ts";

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
  // What each renewal changes is left out, so that equal reports mean that nothing has happened.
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
    // No other region decides by it, and they poll several times a second.
    Lease: lease && { ...lease, History: [] },
    Obstacle: obstacleOf(entry, reporter) ?? "",
    Draining: state.regions.get(region)?.Draining ?? false,
    Rollout: Math.max(entry?.rollout ?? 0, registration?.Rollout ?? 0),
    StoppedGlobally:
      registration?.Write !== undefined && registration.Write.Job === undefined && (entry?.job.Stop ?? true),
    Job: kindOf(state, entry),
    OldNodes: state.nodes.nodes.some(isReady) && !state.nodes.nodes.some(canFence),
  };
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
  // A lease expires before a dead node has missed its heartbeats, so that node does not count for the next lease.
  const admitted = state.singletons.get(key)?.Allocations.map(({ NodeID }) => NodeID) ?? [];
  const quietMaxMs = singletonTimingOf(policy.ttl).signalAfterMs;
  const isAlive = (id: string) => !nodes.isSilent(id) && !(admitted.includes(id) && nodes.heardAgoMs(id) > quietMaxMs);
  const unplaceable = groups.find((group) => !hasFeasibleNode(state, job, group, isAlive));
  return unplaceable && `it has no node that can run group "${unplaceable.Name}" under a lease`;
}

/** Its node is down, and has not said that it has ended. */
export function isLost(allocation: AllocationView | undefined): boolean {
  return allocation?.ClientStatus === "lost" || allocation?.ClientStatus === "unknown";
}
