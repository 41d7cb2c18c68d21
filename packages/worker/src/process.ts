import { within } from "@steppe/concurrency";
import { contextOfEvaluation, evaluationSpan, SteppeError } from "@steppe/model";
import type { BrokerDelivery, Evaluation, Outcome, Plan } from "@steppe/proto";
import { LARGE, wantedBy } from "@steppe/scheduler";
import { isOpen } from "@steppe/state";
import type { CpuSlices } from "./cpu-slices.ts";
import { exhaustedPlan, lacksRoom, nextMove, type Submission, submissionOf } from "./decide.ts";
import type { WorkerDeps, WorkerSettings } from "./deps.ts";
import type { PlanLock } from "./plan-lock.ts";

type ProcessDeps = Pick<
  WorkerDeps,
  | "clock"
  | "random"
  | "view"
  | "propose"
  | "waitFor"
  | "schedule"
  | "scheduleLarge"
  | "splitPlan"
  | "underway"
  | "tracer"
>;

/** The lock and the time slicer that all evaluations of one worker share. */
export interface Shared {
  readonly turns: PlanLock;
  readonly slices: CpuSlices;
}

/**
 * Processes one evaluation: catches up with the log, schedules, submits the plan, and retries after a conflict.
 * Resolves once this worker or another has ended the evaluation in the log. Rejects if the evaluation should be
 * redelivered.
 */
export async function processEvaluation(
  deps: ProcessDeps,
  { catchUpMs }: Pick<WorkerSettings, "catchUpMs">,
  { EvalID, Namespace, JobID, WaitIndex }: BrokerDelivery,
  { turns, slices }: Shared,
): Promise<void> {
  const { view } = deps;
  await catchUp(deps, WaitIndex, catchUpMs);
  const isLarge = wantedBy(view.jobs.get(Namespace, JobID)) >= LARGE;
  let lost = false;
  for (let used: number | undefined = 0; ; ) {
    const before: number = used;
    // After a conflict, take the worker's scheduling lock exclusively, so that the retry cannot conflict with this
    // worker's other plans.
    used = await turns.take(isLarge || lost, async () => {
      await slices.enter();
      return await attempt(deps, catchUpMs, EvalID, before, isLarge);
    });
    if (used === undefined) return;
    lost = true;
  }
}

/**
 * Computes and submits one plan. Returns undefined if the evaluation has ended. Otherwise returns the number of
 * attempts used so far, and the caller retries while the worker schedules nothing else.
 */
async function attempt(
  deps: ProcessDeps,
  catchUpMs: number,
  id: string,
  used: number,
  isLarge: boolean,
): Promise<number | undefined> {
  const { view, random } = deps;
  const evaluation = view.evaluations.get(id);
  if (evaluation === undefined || !isOpen(evaluation)) return undefined;
  const { scheduleLarge } = deps;
  const endSchedule = startSpan(deps, evaluation, "schedule", "the scheduler");
  let plan: Plan;
  try {
    plan = isLarge && scheduleLarge !== undefined ? await scheduleLarge(evaluation) : deps.schedule(evaluation);
  } catch (error) {
    endSchedule("internal");
    throw error;
  }
  endSchedule();
  // A placement may have failed, or preempted others, only because in-flight plans have reserved the capacity. If those
  // plans were rejected, nothing would unblock this evaluation, so schedule again once their outcomes are known.
  if (deps.underway?.isEmpty === false && lacksRoom(plan)) return used;
  const move = nextMove(evaluation.Type, used, await submitSeen(deps, evaluation, plan, catchUpMs));
  if (move.kind === "done") return undefined;
  if (move.kind === "error") throw new Error(`plan refused: ${move.reason}`);
  if (move.kind === "again") return move.used;
  const job = view.jobs.get(evaluation.Namespace, evaluation.JobID)?.job;
  const last = exhaustedPlan(evaluation, job, plan, random.id(), view.index);
  const { kind, reason } = await submitTraced(deps, evaluation, last, catchUpMs);
  if (kind === "committed") return undefined;
  throw new Error(`could not mark the evaluation as failed: ${reason}`);
}

/** Submits the plan. While the plan is in flight, other scheduler passes count its resources as used. */
async function submitSeen(
  deps: ProcessDeps,
  evaluation: Evaluation,
  plan: Plan,
  catchUpMs: number,
): Promise<Submission> {
  deps.underway?.add(plan);
  try {
    return await submitTraced(deps, evaluation, plan, catchUpMs);
  } finally {
    deps.underway?.remove(plan);
  }
}

/** Submits the plan in a span. If the plan ends the evaluation, reports the evaluation's span too. */
async function submitTraced(
  deps: ProcessDeps,
  evaluation: Evaluation,
  plan: Plan,
  catchUpMs: number,
): Promise<Submission> {
  const { tracer, view, clock } = deps;
  if (plan.Result !== undefined) plan.Result.Worker = tracer?.process;
  const endPlan = startSpan(deps, evaluation, "plan", "the log");
  let submission: Submission | undefined;
  try {
    submission = await submit(deps, plan, catchUpMs);
    return submission;
  } finally {
    const isCommitted = submission?.kind === "committed";
    endPlan(isCommitted ? "" : (submission?.kind ?? "outcome-unknown"));
    const now = view.evaluations.get(evaluation.ID);
    if (isCommitted && now !== undefined && !isOpen(now))
      tracer?.report(evaluationSpan(now, tracer.region, clock.wallNs()));
  }
}

/** Starts a span below the evaluation's, and returns the function that ends it. */
function startSpan(
  { tracer }: ProcessDeps,
  evaluation: Evaluation,
  name: string,
  waiting: string,
): (error?: string) => void {
  const { ID: EvalID, Namespace, JobID } = evaluation;
  const span = tracer?.start({ name, waiting }, contextOfEvaluation(evaluation), { Namespace, JobID, EvalID });
  return (error) => span && tracer?.end(span, error);
}

/** Splits the plan only if the proposer rejects it as too large. Checking the size first would encode it twice. */
async function submit(deps: ProcessDeps, plan: Plan, catchUpMs: number): Promise<Submission> {
  try {
    return await submitParts(deps, [plan], catchUpMs);
  } catch (error) {
    if (!(error instanceof SteppeError && error.code === "too-large")) throw error;
  }
  return await submitParts(deps, deps.splitPlan(plan), catchUpMs);
}

/** Submits the parts sequentially, because each part is checked against the state that the earlier parts produced. */
async function submitParts(deps: ProcessDeps, parts: readonly Plan[], catchUpMs: number): Promise<Submission> {
  const outcomes: Outcome[] = [];
  for (const part of parts) {
    const outcome = await deps.propose({ $case: "ApplyPlan", value: part });
    outcomes.push(outcome);
    await catchUp(deps, outcome.Index, catchUpMs);
    if (outcome.Refusal !== undefined || outcome.RejectedNodes.length > 0) break;
  }
  return submissionOf(outcomes);
}

async function catchUp(deps: ProcessDeps, index: number, catchUpMs: number): Promise<void> {
  if (deps.view.index >= index) return;
  const late = () => new Error(`replica did not reach index ${index} in ${catchUpMs} ms`);
  await within(deps.clock, catchUpMs, late, (signal) => deps.waitFor(index, signal));
}
