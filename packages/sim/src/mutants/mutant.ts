import type { Plan } from "../run.ts";
import type { Parts } from "../world/parts.ts";

/** A deliberate bug, which the simulator's checks must catch. */
export interface Mutant {
  /** The broken parts that replace the real parts. */
  readonly parts: Partial<Parts>;
  /** One of these checks must fail. In a failover or singleton run, that check must be the first to fail. */
  readonly caughtBy: readonly string[];
  readonly plan: (seed: number) => Plan;
}
