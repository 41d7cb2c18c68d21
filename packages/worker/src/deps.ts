import type { Clock, Logger, Random, Tracer } from "@steppe/model";
import type { Evaluation, Plan } from "@steppe/proto";
import type { Bus, OnApplied, Propose, WaitFor } from "@steppe/server";
import type { StateView } from "@steppe/state";

export interface WorkerDeps {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly tracer?: Tracer | undefined;
  readonly bus: Pick<Bus, "request" | "publish">;
  readonly view: Pick<StateView, "index" | "lease" | "jobs" | "evaluations">;
  /** Used only for ApplyPlan commands. */
  readonly propose: Propose;
  readonly onApplied: OnApplied;
  readonly waitFor: WaitFor;
  /**
   * Computes the plan that concludes the evaluation, from the local replica. Synchronous, so the state cannot change
   * during the call.
   */
  readonly schedule: (evaluation: Evaluation) => Plan;
  /**
   * Like `schedule`, for a large job: yields to the event loop at intervals, while the state is held unchanged.
   * Defaults to `schedule`.
   */
  readonly scheduleLarge?: (evaluation: Evaluation) => Promise<Plan>;
  /** Whether API clients are waiting for responses, which take priority over scheduling. Defaults to never. */
  readonly givesWay?: () => boolean;
  /** In-flight plans, whose resources `schedule` counts as used in addition to the usage in the state. */
  readonly underway?: PlansUnderway;
  /** Splits a plan into parts that each fit into a log entry. Only the last part carries the plan's `Result`. */
  readonly splitPlan: (plan: Plan) => readonly Plan[];
}

/** Plans that have been submitted, and whose outcome is not yet known. */
export interface PlansUnderway {
  /** True if no in-flight plan places an allocation. */
  readonly isEmpty: boolean;
  add(plan: Plan): void;
  remove(plan: Plan): void;
}

export interface WorkerOptions {
  /** Identifies the worker in logs and to the broker. */
  readonly name: string;
  /** The scheduler types whose evaluations the worker processes. */
  readonly types?: readonly string[];
  /** The number of concurrent batches: one batch can be scheduled while the plans of another are being committed. */
  readonly pipeline?: number;
  /** The maximum number of evaluations per dequeue request. */
  readonly batch?: number;
  /** How long the broker may hold a dequeue request open. */
  readonly waitMs?: number;
  /** How long the worker waits for its replica to reach the log index that an evaluation requires. */
  readonly catchUpMs?: number;
  readonly touchEveryMs?: number;
}

export type WorkerSettings = Required<WorkerOptions>;

export function workerSettings(options: WorkerOptions): WorkerSettings {
  return {
    types: ["service", "batch", "system", "sysbatch"],
    pipeline: 4,
    // A batch's plans share a log entry. The four concurrent batches hold 400 evaluations, which is 20 to 120 ms of
    // work for small jobs.
    batch: 100,
    // A lost dequeue request, as when a NATS node dies, is retried after this time plus a margin.
    waitMs: 1_000,
    catchUpMs: 5_000,
    // The broker reclaims a worker's evaluations after five times this long without a keep-alive.
    touchEveryMs: 1_000,
    ...options,
  };
}
