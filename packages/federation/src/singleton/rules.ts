import { majorityOf, singletonTimingOf } from "@steppe/model";
import type { Vote } from "@steppe/proto";

/**
 * The rules that keep two regions from both holding a singleton job's lease. The simulator's mutation tests break each
 * rule in turn.
 */
export interface LeaseRules {
  majorityOf(voters: number): number;
  /** How long after its vote, or the vote's last renewal, a voting region refuses the lease to other regions. */
  expiresAfterMs(ttl: number): number;
  counts(vote: Vote): boolean;
}

export const LEASE_RULES: LeaseRules = {
  majorityOf,
  expiresAfterMs: (ttl) => singletonTimingOf(ttl).expiresAfterMs,
  counts: ({ Unconfirmed }) => Unconfirmed === "",
};
