import { majorityOf, singletonTimingOf } from "@steppe/model";
import type { Vote } from "@steppe/proto";

/** The rules that keep two regions from holding one lease. The simulator's mutation tests break each rule in turn. */
export interface LeaseRules {
  majorityOf(voters: number): number;
  /** How long a vote binds its voter without a renewal. */
  expiresAfterMs(ttl: number): number;
  counts(vote: Vote): boolean;
}

export const LEASE_RULES: LeaseRules = {
  majorityOf,
  expiresAfterMs: (ttl) => singletonTimingOf(ttl).expiresAfterMs,
  counts: ({ Unconfirmed }) => Unconfirmed === "",
};
