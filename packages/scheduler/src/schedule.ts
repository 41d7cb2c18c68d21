import { atOnce, own, type Steps, TRIGGERS, unknownTrigger } from "@steppe/model";
import { type Evaluation, type Plan, PlanResult } from "@steppe/proto";
import type { StateView } from "@steppe/state";
import type { SchedulerContext } from "./context.ts";
import { Pass } from "./pass.ts";
import { Draft } from "./plan/draft.ts";
import { scheduleService } from "./reconcile/service.ts";
import { scheduleSystem } from "./reconcile/system.ts";
import { Scratch } from "./scratch.ts";

const KNOWN_TRIGGERS: ReadonlySet<string> = new Set(TRIGGERS);

const SCHEDULERS: Readonly<Record<string, (pass: Pass) => Steps<void>>> = {
  service: scheduleService,
  batch: scheduleService,
  system: scheduleSystem,
  sysbatch: scheduleSystem,
};

/**
 * Compares the evaluation's job with its allocations, and plans the necessary changes. Always returns a plan, whose
 * `Result` holds the evaluation's new status: complete, failed, or still blocked. Synchronous; reads only its
 * arguments, and does not modify the view.
 */
export function schedule(view: StateView, evaluation: Evaluation, context: SchedulerContext): Plan {
  return atOnce(scheduling(view, evaluation, context));
}

/**
 * `schedule` as a generator that yields between groups, for jobs with many groups. Until it finishes, the view must not
 * change, and no other pass may use the context's cache.
 */
export function* scheduling(view: StateView, evaluation: Evaluation, context: SchedulerContext): Steps<Plan> {
  const job = view.jobs.get(evaluation.Namespace, evaluation.JobID);
  const refusal = refusalOf(evaluation);
  if (job === undefined || refusal !== undefined) {
    const plan = new Draft(view, evaluation, job?.job, context, new Scratch()).finish();
    if (refusal !== undefined) plan.Result = PlanResult.create({ Status: "failed", StatusDescription: refusal });
    return plan;
  }
  const pass = new Pass(view, evaluation, job, context);
  const steps = own(SCHEDULERS, job.job.Type);
  if (steps !== undefined) yield* steps(pass);
  return pass.draft.finish();
}

function refusalOf({ TriggeredBy, Type }: Evaluation): string | undefined {
  if (!KNOWN_TRIGGERS.has(TriggeredBy)) return unknownTrigger(TriggeredBy);
  return Object.hasOwn(SCHEDULERS, Type) ? undefined : `no scheduler for evaluations of type '${Type}'`;
}
