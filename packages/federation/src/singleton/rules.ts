import { singletonTimingOf } from "@steppe/model";
import type { Vote } from "@steppe/proto";
import { majorityOf } from "../view/view.ts";

/** What keeps two regions from holding one lease. The simulator's mutants break each rule in turn. */
export interface LeaseRules {
  majorityOf(voters: number): number;
  /** How long a voter keeps a promise that is not renewed. */
  expiresAfterMs(ttl: number): number;
  counts(vote: Vote): boolean;
}

export const LEASE_RULES: LeaseRules = {
  majorityOf,
  expiresAfterMs: (ttl) => singletonTimingOf(ttl).expiresAfterMs,
  counts: ({ Unconfirmed }) => Unconfirmed === "",
};
