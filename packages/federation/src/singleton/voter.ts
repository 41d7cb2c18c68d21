// Casts this region's votes on singleton leases. A vote is a promise to the lease's holder not to vote for another
// region until the vote expires or is released. It is stored in the log and timed by each server.
//
// 1. A vote has expired once this server has seen it unchanged for the whole expiry period, on the monotonic clock. The
//    command that replaces the vote names the vote's log index, and is rejected if the vote has been renewed since.
// 2. A region that lost data may have forgotten a promise. Its vote counts again once this server, which started after
//    the loss, has been up for as long as a promise lasts.
// 3. A vote that is replayed from the log after a server's start counts as just seen for rule 1 above, which only
//    prolongs a promise. The replay does not count as a renewal of the region's own lease.

import { ageOf, type Call, type Clock, SteppeError } from "@steppe/model";
import type { Ballot, VoteRequest, VoteResponse } from "@steppe/proto";
import type { OnApplied, Propose } from "@steppe/server";
import { type JobKey, type StateView, sameLease } from "@steppe/state";
import type { LeaseRules } from "./rules.ts";

export interface VoterDeps {
  readonly state: StateView;
  readonly propose: Propose;
  readonly onApplied: OnApplied;
  readonly clock: Clock;
  readonly rules: LeaseRules;
  /** Waits until the state includes every write that any server of the region has acknowledged. */
  catchUp(timeoutMs: number): Promise<void>;
}

const CATCH_UP_TIMEOUT_MS = 2_000;

export class Voter {
  readonly #deps: VoterDeps;
  readonly #startedMs: number;
  readonly #startedNs: number;
  readonly #changedAtMs = new Map<JobKey, number>();
  /** Votes up to this index may predate this server's start. Infinite until the server has caught up with the log. */
  #replayEnd = Number.POSITIVE_INFINITY;
  #isCatchingUp = false;

  constructor(deps: VoterDeps) {
    const { state, clock, onApplied } = deps;
    this.#deps = deps;
    this.#startedMs = clock.monotonicMs();
    this.#startedNs = clock.wallNs();
    onApplied(({ changes }) => {
      for (const key of changes.votes) this.#changedAtMs.set(key, clock.monotonicMs());
      if (changes.votes.size > 0) void this.#findReplayEnd();
    });
    if (state.votes.size > 0) void this.#findReplayEnd();
  }

  async #findReplayEnd(): Promise<void> {
    if (this.#isCatchingUp || Number.isFinite(this.#replayEnd)) return;
    this.#isCatchingUp = true;
    try {
      await this.#deps.catchUp(CATCH_UP_TIMEOUT_MS);
      this.#replayEnd = this.#deps.state.index;
    } catch {
      // The catch-up is retried when the next vote is applied.
    }
    this.#isCatchingUp = false;
  }

  /** The time until this region's vote on the job's lease expires; 0 if there is no vote, or it has expired. */
  expiresInMs(key: JobKey): number {
    const { state, clock, rules } = this.#deps;
    const ballot = state.votes.get(key)?.Ballot;
    const unchangedMs = clock.monotonicMs() - (this.#changedAtMs.get(key) ?? this.#startedMs);
    return ballot === undefined ? 0 : Math.max(0, rules.expiresAfterMs(ballot.TTL) - unchangedMs);
  }

  /**
   * Whether another region may have held the lease since the local region last renewed it. The holder casts its own
   * vote last, so that vote shows when a majority of the voters last granted the lease. A lapsed lease is never
   * renewed: a voter that has lost its data would grant it, unaware of any later lease.
   */
  hasLapsed(ballot: Ballot): boolean {
    const { state, clock } = this.#deps;
    const vote = state.votes.get(ballot.Key);
    if (vote === undefined || !sameLease(vote.Ballot, ballot) || vote.Ballot?.Released) return true;
    // Age a vote from before this server's start by the wall clock, since the whole region may have been down.
    const isReplayed = vote.Index <= this.#replayEnd && vote.Time < this.#startedNs;
    const isOld = isReplayed && clock.wallNs() - vote.Time > ballot.TTL;
    return isOld || this.expiresInMs(ballot.Key) === 0;
  }

  async cast({ Ballot, Founded, Confirms }: Omit<VoteRequest, "Write">, { timeoutMs }: Call): Promise<VoteResponse> {
    const { state, propose, clock, rules } = this.#deps;
    if (Ballot === undefined) throw new SteppeError("invalid", "Ballot must be specified");
    const before = state.votes.get(Ballot.Key);
    // A reservation is never taken back, so one from a region whose time is wrong would stop the job's launches for that long.
    if (Ballot.Reserved > (before?.Ballot?.Reserved ?? 0) && ageOf(Ballot.Reserved, clock.wallNs()) === Infinity)
      return { Rejection: "the launch is far ahead of this region's time", Vote: before };
    const ExpiredIndex = before !== undefined && this.expiresInMs(Ballot.Key) === 0 ? before.Index : 0;
    const ttl = Math.max(Ballot.TTL, Ballot.LongestTTL);
    const hasWaited = clock.monotonicMs() - this.#startedMs >= rules.expiresAfterMs(ttl);
    // Votes that this region has lost may have reserved periodic launches up to this server's start. Add one TTL as a
    // margin, because the holder's wall clock may have been ahead of this server's clock.
    const ForgottenBefore = Founded && hasWaited ? this.#startedNs + ttl : 0;
    const value = { Ballot, ExpiredIndex, Confirms, ForgottenBefore };
    const { Refusal } = await propose({ $case: "CastVote", value }, { timeoutMs });
    return { Rejection: Refusal?.Message ?? "", Vote: state.votes.get(Ballot.Key) };
  }
}
