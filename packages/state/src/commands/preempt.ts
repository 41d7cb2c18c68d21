import { preemptedBy } from "@steppe/model";
import type { State } from "../state.ts";
import type { Step } from "../step.ts";
import type { AllocationState } from "../tables/allocations.ts";
import type { JobState } from "../tables/jobs.ts";
import { createEvaluation } from "./evaluations.ts";

/** Evicts `victims` to make room for `preemptor`, and adds their jobs to `preemptedJobs`. */
export function preempt(
  state: State,
  step: Step,
  preemptor: AllocationState,
  victims: readonly AllocationState[],
  preemptedJobs: Set<JobState>,
): void {
  for (const victim of victims) {
    // The scheduler reads why an allocation was stopped, so the first reason stays.
    if (victim.isStopping) continue;
    state.changeAllocation(step, victim, true, (it) => {
      it.DesiredStatus = "evict";
      it.amend({ DesiredDescription: preemptedBy(preemptor.ID), PreemptedByAllocation: preemptor.ID });
    });
    const job = state.jobs.get(victim.Namespace, victim.JobID);
    if (job !== undefined) preemptedJobs.add(job);
  }
}

/** Creates one evaluation for each job with preempted allocations, to place them elsewhere. */
export function evaluatePreempted(state: State, step: Step, preemptedJobs: ReadonlySet<JobState>): void {
  for (const job of preemptedJobs) {
    createEvaluation(state, step, job.job, "preemption");
    state.refreshStatus(step, job);
  }
}
