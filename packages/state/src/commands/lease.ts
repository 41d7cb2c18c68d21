import type { ClaimLease, Outcome, ReleaseLease } from "@steppe/proto";
import type { State } from "../state.ts";
import { done, refuse, type Step } from "../step.ts";

/** Whether the lease of `term` has ended. Fences off the commands of a former leader. */
export function termPassed(state: State, term: number): boolean {
  return state.lease === undefined || state.lease.Term !== term || state.lease.Expires <= state.time;
}

/**
 * Claims or renews the leader's lease. A claim needs the previous lease to have expired in log time, and a renewal
 * needs an unexpired lease. Log time can jump ahead, as at a step of the region's time. So a claim must also name
 * the last renewal (`SeenIndex`), whose duration the claimant has waited out.
 */
export function claimLease(state: State, step: Step, command: ClaimLease): Outcome {
  compareDigest(state, command);
  const held = state.lease;
  const free = held === undefined || held.Expires <= step.time;
  const renews = held !== undefined && command.Term !== 0;
  if (renews && (free || held.Term !== command.Term || held.Holder !== command.Holder)) {
    return refuse(step, "stale-term", `term ${command.Term} has passed`);
  }
  if (!renews && !free) return refuse(step, "stale-term", `the lease is held by ${held?.Holder}`);
  if (!renews && command.SeenIndex !== undefined && command.SeenIndex !== (held?.Index ?? 0)) {
    return refuse(step, "stale-term", "the lease changed since the claim was made");
  }
  if (!renews && isPromised(state, command.Holder, step.time)) {
    return refuse(step, "stale-term", `the lease was handed over to ${held?.Successor}`);
  }
  const term = renews ? held.Term : (held?.Term ?? 0) + 1;
  state.lease = {
    Term: term,
    Holder: command.Holder,
    Address: command.Address,
    HTTPAddress: command.HTTPAddress,
    Expires: step.time + command.TTL,
    Index: step.index,
    Successor: "",
    SuccessorUntil: 0,
  };
  state.digest.number(term);
  step.changes.lease = true;
  return done(step, { Term: term });
}

export function releaseLease(state: State, step: Step, command: ReleaseLease): Outcome {
  if (state.lease === undefined || termPassed(state, command.Term)) {
    return refuse(step, "stale-term", `term ${command.Term} has passed`);
  }
  // Reserve the lease for the successor only until the original expiry, so that a dead successor adds no delay.
  const SuccessorUntil = command.Successor === "" ? 0 : Math.max(state.lease.Expires, step.time);
  const handedOver = { Successor: command.Successor, SuccessorUntil };
  state.lease = { ...state.lease, Expires: step.time, Index: step.index, ...handedOver };
  step.changes.lease = true;
  return done(step);
}

/** Whether the lease is still reserved for a successor other than `holder`. */
function isPromised({ lease }: State, holder: string, time: number): boolean {
  return lease !== undefined && lease.Successor !== "" && lease.Successor !== holder && time < lease.SuccessorUntil;
}

/** This replica's state differs from the leader's at the same index. */
export class DigestMismatchError extends Error {
  constructor(message: string) {
    super(message);
    this.name = "DigestMismatchError";
  }
}

/** Throws if this replica's digest differs from the claimant's at the same index: a diverged replica must not serve. */
function compareDigest(state: State, { Holder, DigestIndex, Digest }: ClaimLease): void {
  const own = state.digests.at(DigestIndex);
  if (own === undefined || own === Digest) return;
  throw new DigestMismatchError(
    `state digest ${own} at index ${DigestIndex} differs from ${Digest} of ${Holder}; this replica's state cannot be trusted`,
  );
}
