import { EVALUATION_DESCRIPTIONS, maximumAttemptsReached, own } from "@steppe/model";
import { Evaluation, type Outcome, Plan, PlanResult } from "@steppe/proto";

/** How many consecutive plans without progress fail an evaluation, by job type. The same limits as in Nomad. */
const ATTEMPTS: Readonly<Record<string, number>> = { service: 5, batch: 2, system: 5, sysbatch: 2 };

function attemptsOf(type: string): number {
  return own(ATTEMPTS, type) ?? 5;
}

/** The combined result of submitting all parts of a plan. */
export interface Submission {
  readonly kind: "committed" | "partial" | "stale" | "refused";
  /** The number of placements that were committed. */
  readonly placed: number;
  readonly reason: string;
}

/**
 * Combines the outcomes of the parts into which a plan is split to fit in log records. Submission stops at a failed
 * part, so only the last can have failed.
 */
export function submissionOf(outcomes: readonly Outcome[]): Submission {
  const placed = outcomes.reduce((sum, outcome) => sum + outcome.Placed, 0);
  const last = outcomes.at(-1);
  if (last?.Refusal !== undefined) {
    return { kind: last.Refusal.Code === "stale-plan" ? "stale" : "refused", placed, reason: last.Refusal.Message };
  }
  return { kind: last !== undefined && last.RejectedNodes.length > 0 ? "partial" : "committed", placed, reason: "" };
}

/** Whether the plan failed to place an allocation, or placed one only by preempting others. */
export function lacksRoom({ Result, Placements }: Plan): boolean {
  return (
    Object.keys(Result?.FailedTGAllocs ?? {}).length > 0 ||
    Placements.some(({ Evictions }) => Object.keys(Evictions).length > 0)
  );
}

export type Move =
  | { readonly kind: "done" }
  /** Schedule again. `used` counts the attempts without progress so far. */
  | { readonly kind: "again"; readonly used: number }
  | { readonly kind: "exhausted" }
  | { readonly kind: "error"; readonly reason: string };

/** Decides how to continue after a plan. `used` counts earlier attempts without progress; any placement resets it. */
export function nextMove(type: string, used: number, { kind, placed, reason }: Submission): Move {
  if (kind === "committed") return { kind: "done" };
  if (kind === "refused") return { kind: "error", reason };
  const now = placed > 0 ? 0 : used + 1;
  return now >= attemptsOf(type) ? { kind: "exhausted" } : { kind: "again", used: now };
}

/** The version and indexes of the job that a plan is for, as read from the worker's replica. */
interface PlannedJob {
  readonly Version: number;
  readonly CreateIndex: number;
  readonly JobModifyIndex: number;
}

/**
 * Builds the plan that fails an evaluation whose plans kept conflicting with newer state, and creates a blocked
 * evaluation to retry later. `last` is the last rejected plan, whose placement failures are copied into the result.
 */
export function exhaustedPlan(
  evaluation: Evaluation,
  job: PlannedJob | undefined,
  last: Plan,
  blockedId: string,
  index: number,
): Plan {
  const { ID, Namespace, JobID, Type, Priority } = evaluation;
  const blocked = Evaluation.create({
    ID: blockedId,
    Namespace,
    JobID,
    Type,
    Priority,
    Status: "blocked",
    TriggeredBy: "max-plan-attempts",
    StatusDescription: EVALUATION_DESCRIPTIONS.maxPlanAttempts,
    PreviousEval: ID,
    JobModifyIndex: job?.JobModifyIndex ?? 0,
    SnapshotIndex: index,
  });
  return Plan.create({
    EvalID: ID,
    Namespace,
    JobID,
    SnapshotIndex: index,
    JobVersion: job?.Version ?? 0,
    JobCreateIndex: job?.CreateIndex ?? 0,
    JobModifyIndex: job?.JobModifyIndex ?? 0,
    Evaluations: [blocked],
    Result: PlanResult.create({
      Status: "failed",
      StatusDescription: maximumAttemptsReached(attemptsOf(Type)),
      BlockedEval: blockedId,
      FailedTGAllocs: last.Result?.FailedTGAllocs ?? {},
      QueuedAllocations: last.Result?.QueuedAllocations ?? {},
    }),
  });
}
