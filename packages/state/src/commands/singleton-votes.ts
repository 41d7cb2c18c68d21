// This region as a voter on singleton leases. A voter promises one holder at a time, and never an earlier epoch.
import type { Ballot, CastVote, Outcome, Vote } from "@steppe/proto";
import { logSupports } from "../log-version.ts";
import type { State } from "../state.ts";
import { done, refuse, type Step } from "../step.ts";

/** The placeholder in `Vote.Unconfirmed` after a restore, which has no random seed. The next vote replaces it. */
const RESTORED = "restored";

export function castVote(state: State, step: Step, command: CastVote): Outcome {
  const ballot = command.Ballot && {
    ...command.Ballot,
    Paused: logSupports(state.logVersion, "plan") ? command.Ballot.Paused : 0,
  };
  if (ballot === undefined) return refuse(step, "invalid", "Ballot must be specified");
  const before = state.votes.get(ballot.Key);
  const promised = before?.Ballot;
  const isFree = promised === undefined || promised.Released || before?.Index === command.ExpiredIndex;
  const hasOtherVoters = promised !== undefined && !sameVoters(promised, ballot);
  const heldBy = `region "${promised?.Holder}" holds the lease`;

  if (ballot.Epoch === 0) {
    if (promised !== undefined && !hasOtherVoters) return done(step);
    if (!isFree) return refuse(step, "refused", heldBy);
    const Ballot = { ...(promised ?? ballot), Voters: ballot.Voters, Released: true, Successor: "" };
    return put(state, step, { Ballot, Index: step.index, Time: step.time, Unconfirmed: step.mint(), Founded: false });
  }
  if (hasOtherVoters) return refuse(step, "refused", `the job's voters are ${promised.Voters.join(", ")}`);
  if (promised !== undefined && sameLease(promised, ballot)) {
    if (promised.Released && !ballot.Released) return refuse(step, "refused", "the lease was released");
  } else if (ballot.Epoch <= (promised?.Epoch ?? 0)) {
    return refuse(step, "refused", `it has voted in epoch ${promised?.Epoch}`);
  } else if (!isFree) return refuse(step, "refused", heldBy);
  return put(state, step, accepted(before, ballot, command, step));
}

function accepted(before: Vote | undefined, ballot: Ballot, command: CastVote, step: Step): Vote {
  const doubt = before === undefined || before.Unconfirmed === RESTORED ? step.mint() : before.Unconfirmed;
  const isConfirmed = doubt === "" || command.Confirms.includes(doubt) || command.ForgottenBefore > 0;
  const { Reserved = 0, Accounted = 0, LongestTTL = 0 } = before?.Ballot ?? {};
  return {
    Ballot: {
      ...ballot,
      // If this region has lost its votes, assume that they had assigned every periodic launch until then to a holder.
      Reserved: Math.max(ballot.Reserved, Reserved, doubt === "" ? 0 : command.ForgottenBefore),
      Accounted: Math.max(ballot.Accounted, Accounted),
      LongestTTL: Math.max(ballot.LongestTTL, LongestTTL),
    },
    Index: step.index,
    Time: step.time,
    Unconfirmed: isConfirmed ? "" : doubt,
    Founded: isConfirmed || (before?.Founded ?? false),
  };
}

function put(state: State, step: Step, vote: Vote): Outcome {
  const Key = vote.Ballot?.Key ?? "";
  const gist = ({ Ballot, Unconfirmed }: Vote) => [Ballot?.Epoch, Ballot?.Released, Unconfirmed].join();
  const before = state.votes.get(Key);
  state.votes.set(Key, vote);
  step.changes.votes.add(Key);
  // A renewal wakes no blocking query.
  if (before === undefined || gist(before) !== gist(vote)) state.touch(step, "failover", Key);
  return done(step);
}

/**
 * Marks all votes unconfirmed and ends all leases, after a restore or log rebuild. The lost log may have held later
 * votes and admissions that this state lacks.
 */
export function distrustSingletons({ votes, singletons }: State): void {
  for (const [key, vote] of votes) votes.set(key, { ...vote, Unconfirmed: RESTORED });
  for (const [key, lease] of singletons) {
    const Reason = "the region's log was restored or rebuilt";
    if (lease.Status !== "ended") singletons.set(key, { ...lease, Status: "ended", Reason });
  }
}

export function sameLease(a: Ballot | undefined, b: Ballot | undefined): boolean {
  return a !== undefined && a.Epoch === b?.Epoch && a.Holder === b.Holder && a.ID === b.ID;
}

export function sameVoters(a: Pick<Ballot, "Voters">, b: { readonly Voters: readonly string[] }): boolean {
  return a.Voters.join() === b.Voters.join();
}
