// What every server does for singletons: it votes on leases, reports them, and renews them for the nodes that run the
// tasks. A lease that has allocations is thus renewed only while a node asks for it, and no deadline is ever sent from
// one machine's clock to another's.

import { MILLISECOND, singletonTimingOf } from "@steppe/model";
import {
  type Ballot,
  type NodeLeaseRequest,
  NodeLeaseResponse,
  type SingletonLease,
  type SingletonReport,
} from "@steppe/proto";
import type { NodeLiveness } from "@steppe/server";
import { admissionProblem, type JobKey, leaseAdmitting, sameLease } from "@steppe/state";
import type { RouteTo } from "../context.ts";
import { Quorum, type Tally } from "./quorum.ts";
import { isLost, singletonReportOf, withPause } from "./report.ts";
import type { LeaseRules } from "./rules.ts";
import { Voter, type VoterDeps } from "./voter.ts";

const ADMISSION_TIMEOUT_MS = 2_000;

export interface SingletonDeps extends VoterDeps {
  readonly region: string;
  readonly route: RouteTo;
  readonly nodes: NodeLiveness;
}

interface Renewal {
  readonly ballot: Ballot;
  readonly sentMs: number;
  readonly tally: Promise<Tally>;
}

export class Singletons {
  readonly rules: LeaseRules;
  readonly voter: Voter;
  readonly quorum: Quorum;
  readonly #deps: SingletonDeps;
  /**
   * Each job's latest attempt to renew its lease. The job's allocations share the result for half a renewal interval.
   */
  readonly #renewals = new Map<JobKey, Renewal>();
  /** Each job's latest renewal that a majority of the voting regions granted. */
  readonly #grants = new Map<JobKey, Omit<Renewal, "tally">>();
  /** By allocation ID: when a node that has yet to receive the lease first asked for it, in monotonic milliseconds. */
  readonly #ungrantedSince = new Map<string, number>();

  constructor(deps: SingletonDeps) {
    this.#deps = deps;
    this.rules = deps.rules;
    this.voter = new Voter(deps);
    this.quorum = new Quorum({ ...deps, voter: this.voter });
  }

  report(key: JobKey): SingletonReport {
    return singletonReportOf(key, this.#deps, this.voter.expiresInMs(key) === 0);
  }

  /** Handles a node's request to renew the lease for an allocation. The caller must have authenticated the node. */
  async renewFor({ Node, AllocID, Epoch }: NodeLeaseRequest): Promise<NodeLeaseResponse> {
    const { state, clock } = this.#deps;
    const receivedMs = clock.monotonicMs();
    const isCurrent = (it: SingletonLease | undefined) => it !== undefined && [0, it.Ballot?.Epoch].includes(Epoch);
    if (!isCurrent(leaseAdmitting(state, AllocID))) {
      await this.#deps.catchUp(ADMISSION_TIMEOUT_MS);
      const problem = Epoch === 0 ? await this.#admit(AllocID, Node?.NodeID) : undefined;
      if (problem !== undefined) return denied("waiting", problem);
    }
    const lease = leaseAdmitting(state, AllocID);
    const isOwn = lease?.Allocations.some(({ ID, NodeID }) => ID === AllocID && NodeID === Node?.NodeID);
    if (lease?.Ballot === undefined || !isCurrent(lease) || !isOwn || lease.Status === "ended")
      return denied("revoked", "the region's lease has ended");
    if (isLost(state.allocations.get(AllocID))) return denied("revoked", "the servers have given the allocation up");
    // Let the node wait rather than revoke its lease: this server may merely be cut off from its log. If the lease
    // really lapsed, the leader ends it.
    if (this.voter.hasLapsed(lease.Ballot)) return denied("waiting", "the lease was not renewed in time");
    if (this.#ungrantedForMs(AllocID, Epoch) > lease.Ballot.TTL / MILLISECOND)
      return denied("revoked", "the node has received no grant for a whole TTL");

    const { sentMs, tally } = this.#renewal(lease.Ballot);
    const { isGranted, problems } = await tally;
    if (!isGranted) return denied("waiting", `no majority of the voters renews the lease: ${problems.join("; ")}`);
    const Age = Math.ceil(Math.max(0, receivedMs - sentMs) * MILLISECOND);
    return { Status: "granted", Reason: "", Epoch: lease.Ballot.Epoch, TTL: lease.Ballot.TTL, Age };
  }

  /**
   * Asks the voting regions to renew the lease. A voter that lost its data accepts any lease, even a superseded one. So
   * a renewal makes such a voter's vote count again only if this server saw the lease granted within the last TTL. The
   * local region's own vote is no evidence of that, since a stalled log may have applied the vote late.
   */
  async renew(ballot: Ballot): Promise<Tally> {
    const sentMs = this.#deps.clock.monotonicMs();
    const last = this.#grants.get(ballot.Key);
    const isLive =
      last !== undefined && sameLease(last.ballot, ballot) && sentMs - last.sentMs < ballot.TTL / MILLISECOND;
    const tally = await this.quorum.renew(withPause(this.#deps.state, ballot), isLive);
    if (tally.isGranted) remember(this.#grants, { ballot, sentMs });
    return tally;
  }

  /**
   * How long the node has been asking for the lease without receiving it. `renewFor` refuses the node after one TTL of
   * this, or a node that can send but not receive would keep a lease alive for tasks that it never starts.
   */
  #ungrantedForMs(allocId: string, epoch: number): number {
    const { state, clock } = this.#deps;
    const since = this.#ungrantedSince;
    for (const id of since.keys()) if (leaseAdmitting(state, id) === undefined) since.delete(id);
    if (epoch > 0) since.delete(allocId);
    else if (!since.has(allocId)) since.set(allocId, clock.monotonicMs());
    return clock.monotonicMs() - (since.get(allocId) ?? Infinity);
  }

  /**
   * Records in the log that the allocation may start under its singleton job's lease. Resolves with the reason if the
   * allocation may not start.
   */
  async #admit(AllocID: string, nodeId: string | undefined): Promise<string | undefined> {
    const { state, propose } = this.#deps;
    const allocation = state.allocations.get(AllocID);
    if (allocation === undefined || allocation.NodeID !== nodeId) return "the allocation is not known";
    if (leaseAdmitting(state, AllocID) !== undefined) return undefined;
    const admit = () => propose({ $case: "AdmitAllocation", value: { AllocID } }, { timeoutMs: ADMISSION_TIMEOUT_MS });
    return admissionProblem(state, allocation) ?? (await admit()).Refusal?.Message;
  }

  #renewal(ballot: Ballot): Renewal {
    const sentMs = this.#deps.clock.monotonicMs();
    const last = this.#renewals.get(ballot.Key);
    const sharedForMs = singletonTimingOf(ballot.TTL).renewEveryMs / 2;
    if (last && sameLease(last.ballot, ballot) && sentMs - last.sentMs < sharedForMs) return last;
    const renewal = { ballot, sentMs, tally: this.renew(ballot) };
    remember(this.#renewals, renewal);
    return renewal;
  }
}

/** Stores the entry, and evicts the oldest entries whose leases have expired, such as those of purged jobs. */
function remember<T extends Omit<Renewal, "tally">>(last: Map<JobKey, T>, entry: T): void {
  last.delete(entry.ballot.Key);
  for (const [key, { ballot, sentMs }] of last) {
    if (entry.sentMs - sentMs < ballot.TTL / MILLISECOND) break;
    last.delete(key);
  }
  last.set(entry.ballot.Key, entry);
}

function denied(Status: "waiting" | "revoked", Reason: string): NodeLeaseResponse {
  return NodeLeaseResponse.create({ Status, Reason });
}
