import type { Random } from "@steppe/model";
import type { VerdictCache } from "./feasible/verdict-cache.ts";
import type { Underway } from "./underway.ts";

/** The scheduler's inputs besides the state. The same view, evaluation and context always produce the same plan. */
export interface SchedulerContext {
  /** The current time in Unix nanoseconds, which decides whether delays and timeouts have expired. */
  readonly now: number;
  /** Generates IDs, chooses dynamic ports and breaks ties between nodes. */
  readonly random: Random;
  /** A monotonic clock in nanoseconds, for the `AllocationTime` metric. Without a clock, the metric is 0. */
  readonly stopwatch?: () => number;
  /** Feasibility results that the worker reuses across evaluations. */
  readonly cache?: VerdictCache;
  /** The worker's in-flight plans, which the state does not reflect yet. */
  readonly underway?: Underway;
}
