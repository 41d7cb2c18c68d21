import { SteppeError, within } from "@steppe/model";
import type { BrokerDelivery, Outcome, Plan } from "@steppe/proto";
import { isOpen } from "@steppe/state";
import { LARGE, wantedBy } from "../job-size.ts";
import type { CpuSlices } from "./cpu-slices.ts";
import { exhaustedPlan, lacksRoom, nextMove, type Submission, submissionOf } from "./decide.ts";
import type { WorkerDeps, WorkerSettings } from "./deps.ts";
import type { PlanLock } from "./plan-lock.ts";

type ProcessDeps = Pick<
  WorkerDeps,
  "clock" | "random" | "view" | "propose" | "waitFor" | "schedule" | "scheduleLarge" | "splitPlan" | "underway"
>;

/** What the evaluations of one worker share. */
export interface Shared {
  readonly turns: PlanLock;
  readonly slices: CpuSlices;
}

/**
 * Sees one evaluation through: catch up, schedule, submit, look again where others were faster.
 * Resolves when the evaluation has ended in the log, by this worker or another; rejects when it should be
 * delivered again.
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
    // Whoever lost a race once is not to lose the next one to this worker's own plans.
    used = await turns.take(isLarge || lost, async () => {
      await slices.enter();
      return await attempt(deps, catchUpMs, EvalID, before, isLarge);
    });
    if (used === undefined) return;
    lost = true;
  }
}

/**
 * One plan. The attempts used so far, when it is to be looked at again alone, or undefined when the evaluation has
 * ended.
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
  const plan = isLarge && scheduleLarge !== undefined ? await scheduleLarge(evaluation) : deps.schedule(evaluation);
  // What others will take may be refused them, and nothing would tell then that there is room after all.
  if (deps.underway?.isEmpty === false && lacksRoom(plan)) return used;
  const move = nextMove(evaluation.Type, used, await submitSeen(deps, plan, catchUpMs));
  if (move.kind === "done") return undefined;
  if (move.kind === "error") throw new Error(`plan refused: ${move.reason}`);
  if (move.kind === "again") return move.used;
  const job = view.jobs.get(evaluation.Namespace, evaluation.JobID)?.job;
  const last = exhaustedPlan(evaluation, job, plan, random.id(), view.index);
  const { kind, reason } = await submit(deps, last, catchUpMs);
  if (kind === "committed") return undefined;
  throw new Error(`could not mark the evaluation as failed: ${reason}`);
}

/** While it is on its way, other passes count what it takes. */
async function submitSeen(deps: ProcessDeps, plan: Plan, catchUpMs: number): Promise<Submission> {
  deps.underway?.add(plan);
  try {
    return await submit(deps, plan, catchUpMs);
  } finally {
    deps.underway?.remove(plan);
  }
}

/** Whole where it fits into a log entry. Who encodes it knows that; to find out before would be to encode it twice. */
async function submit(deps: ProcessDeps, plan: Plan, catchUpMs: number): Promise<Submission> {
  try {
    return await submitParts(deps, [plan], catchUpMs);
  } catch (error) {
    if (!(error instanceof SteppeError && error.code === "too-large")) throw error;
  }
  return await submitParts(deps, deps.splitPlan(plan), catchUpMs);
}

/** Parts go one after the other, since each is checked against what the ones before left. */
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
