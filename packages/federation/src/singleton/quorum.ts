// Asks a singleton's voters to grant, renew or release a lease. Any server can do this: it needs no leader, and a
// renewal does not even need this region's log.

import type { Call } from "@steppe/model";
import { type Ballot, type Vote, VoteRequest, type VoteResponse } from "@steppe/proto";
import type { RouteTo } from "../context.ts";
import type { LeaseRules } from "./rules.ts";
import type { Voter } from "./voter.ts";

const VOTE_TIMEOUT_MS = 2_000;

export interface QuorumDeps {
  readonly region: string;
  readonly voter: Pick<Voter, "cast">;
  readonly route: RouteTo;
  readonly rules: LeaseRules;
}

export interface Tally {
  readonly isGranted: boolean;
  /** The votes for the ballot. */
  readonly votes: readonly Vote[];
  /** Why each remaining voter's response did not count. Omits voters that have not responded yet. */
  readonly problems: readonly string[];
}

interface Question {
  readonly ballot: Ballot;
  /** How many votes are needed to grant the ballot, and which votes count. */
  readonly needed: number;
  readonly counts: (vote: Vote) => boolean;
  /** Whether this region's own vote is required. */
  readonly needsOwn: boolean;
  readonly Founded: boolean;
  readonly Confirms?: string[];
}

export class Quorum {
  readonly #deps: QuorumDeps;

  constructor(deps: QuorumDeps) {
    this.#deps = deps;
  }

  /**
   * A voter that has never seen the job is indistinguishable from one that has lost its data, whose vote does not
   * count. So the first lease (`isFounded` is false) needs all voters, none of which may know of an earlier lease. A
   * second round of requests then marks their votes as confirmed, so that they count.
   */
  async acquire(ballot: Ballot, isFounded: boolean): Promise<Tally> {
    const question = { ...this.#byMajority(ballot), needsOwn: true };
    if (isFounded) return await this.#ask(question);
    const counts = ({ Founded }: Vote) => !Founded;
    const first = await this.#ask({ ...question, needed: ballot.Voters.length, counts, Founded: false });
    if (!first.isGranted) return first;
    return await this.#ask({ ...question, Founded: false, Confirms: first.votes.map((it) => it.Unconfirmed) });
  }

  /**
   * The vote of a voter that has lost its data does not count until it is confirmed. A renewal can confirm it only if
   * `isLive`, meaning that the lease was last granted less than one TTL ago.
   */
  renew(ballot: Ballot, isLive = true): Promise<Tally> {
    return this.#ask({ ...this.#byMajority(ballot), Founded: isLive });
  }

  /**
   * A release only avoids the wait for expiry, so even the unconfirmed votes of voters that lost data count. It leaves
   * those votes unconfirmed, since a later epoch may already exist.
   */
  release(ballot: Ballot): Promise<Tally> {
    const released = { ...ballot, Released: true };
    return this.#ask({ ...this.#byMajority(released), counts: () => true, needsOwn: true, Founded: false });
  }

  #byMajority(ballot: Ballot): Question {
    const { rules } = this.#deps;
    const needed = rules.majorityOf(ballot.Voters.length);
    return { ballot, needed, counts: rules.counts, needsOwn: false, Founded: true };
  }

  /**
   * Resolves as soon as the ballot is granted. This region votes last, and only if that would complete the quorum, so
   * that its own vote shows when a majority last granted the lease.
   */
  #ask({ ballot, needed, counts, needsOwn, Founded, Confirms = [] }: Question): Promise<Tally> {
    const { region } = this.#deps;
    const request = VoteRequest.create({ Ballot: ballot, Founded, Confirms });
    const { promise, resolve } = Promise.withResolvers<Tally>();
    const votes = new Map<string, Vote>();
    const problems: string[] = [];
    const counted = () => [...votes.values()].filter(counts).length;
    let own: Promise<void> | undefined;
    const collect = async (name: string) => {
      const { Rejection, Vote } = await this.#send(name, request);
      if (Rejection === "" && Vote !== undefined) votes.set(name, Vote);
      if (Vote === undefined || Rejection !== "" || !counts(Vote))
        problems.push(`region "${name}": ${Rejection || "its vote does not count yet"}`);
      if (counted() >= needed && (!needsOwn || votes.has(region)))
        resolve({ isGranted: true, votes: [...votes.values()], problems });
    };
    const others = ballot.Voters.filter((name) => name !== region).map(async (name) => {
      await collect(name);
      if (counted() >= needed - 1) own ??= collect(region);
      await own;
    });
    void Promise.all(others).then(() => resolve({ isGranted: false, votes: [...votes.values()], problems }));
    return promise;
  }

  /** Requests one region's vote. An error is returned as a rejection. */
  async #send(name: string, request: VoteRequest): Promise<VoteResponse> {
    const { region, voter, route } = this.#deps;
    const call: Call = { signal: new AbortController().signal, timeoutMs: VOTE_TIMEOUT_MS };
    try {
      return await (name === region ? voter.cast(request, call) : route(name).federation.vote(request, call));
    } catch (error) {
      return { Rejection: (error as Error).message, Vote: undefined };
    }
  }
}
