import type { Plan } from "../scenario/plan.ts";
import type { ChaosTarget } from "../target/target.ts";

/** What the parts of one run share. */
export interface RunContext {
  readonly target: ChaosTarget;
  readonly plan: Plan;
  /** Aborts when the run is interrupted, has failed or is over. */
  readonly signal: AbortSignal;
  /** Whole milliseconds since the timeline began. */
  now(): number;
  /** A line of progress. */
  tell(text: string): void;
  /** A sentence for the result's notes. */
  note(text: string): void;
}
