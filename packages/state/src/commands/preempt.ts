import { preemptedBy } from "@steppe/model";
import type { State } from "../state.ts";
import type { Step } from "../step.ts";
import type { AllocationState } from "../tables/allocations.ts";
import type { JobState } from "../tables/jobs.ts";
import { createEvaluation } from "./evaluations.ts";

/** Evicts `victims` to make room for `preemptor`, and adds their jobs to `robbed`. */
export function preempt(
  state: State,
  step: Step,
  preemptor: AllocationState,
  victims: readonly AllocationState[],
  robbed: Set<JobState>,
): void {
  for (const victim of victims) {
    state.changeAllocation(step, victim, true, (it) => {
      it.DesiredStatus = "evict";
      it.amend({ DesiredDescription: preemptedBy(preemptor.ID), PreemptedByAllocation: preemptor.ID });
    });
    const job = state.jobs.get(victim.Namespace, victim.JobID);
    if (job !== undefined) robbed.add(job);
  }
}

/** Creates one evaluation for each job with preempted allocations, to place them elsewhere. */
export function evaluateRobbed(state: State, step: Step, robbed: ReadonlySet<JobState>): void {
  for (const job of robbed) {
    createEvaluation(state, step, job.job, "preemption");
    state.refreshStatus(step, job);
  }
}
