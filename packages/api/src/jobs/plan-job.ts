import {
  annotateDiff,
  type Clock,
  diffJobs,
  isPeriodicActive,
  type Random,
  regionsOf,
  SteppeError,
  type Steps,
} from "@steppe/model";
import {
  type AllocListStub,
  Evaluation,
  type Job,
  JobPlanResponse,
  type Plan,
  PlanAnnotations,
  SingletonLease,
} from "@steppe/proto";
import { scheduling } from "@steppe/scheduler";
import { inSlices, nextLaunch } from "@steppe/server";
import { isSingleton, jobKey, type StateView, singletonElsewhere, transitionConflict, withJob } from "@steppe/state";
import { AllocationRow } from "../lists/stubs.ts";

export interface PlanDeps {
  readonly view: StateView;
  readonly random: Random;
  /** Unix nanoseconds. */
  readonly now: number;
}

export interface PlannedJob {
  readonly response: JobPlanResponse;
  /** The stored job; undefined if the job is new. */
  readonly existing: Job | undefined;
  /** The job as it would be stored after the registration. */
  readonly planned: Job;
}

/**
 * A dry run of a registration: runs the real scheduler on a view that shows the new version, without committing the
 * plan. `job` must be canonical and valid, and the view must not change during the run.
 */
export function* planJob(job: Job, { view, random, now }: PlanDeps): Steps<PlannedJob> {
  const existing = view.jobs.get(job.Namespace, job.ID)?.job;
  const conflict = (existing && transitionConflict(view, job, existing)) ?? singletonElsewhere(view, job);
  if (conflict !== undefined) throw new SteppeError("refused", conflict);
  const planned = withJob(view, job).jobs.get(job.Namespace, job.ID)?.job ?? job;
  // A periodic or parameterized job runs nothing itself, so plan one launch of it.
  const launched = { ...job, Periodic: undefined, ParameterizedJob: undefined };
  const plan = yield* scheduling(withJob(withExpectedLease(view, job), launched), evaluationOf(planned, random.id()), {
    now,
    random,
  });
  const Annotations = plan.Result?.Annotations ?? PlanAnnotations.create();
  Annotations.PreemptedAllocs = preempted(view, plan);
  // Passing these fields to `JobPlanResponse.create` would deep-copy them.
  const response: JobPlanResponse = {
    ...JobPlanResponse.create(),
    Annotations,
    FailedTGAllocs: plan.Result?.FailedTGAllocs ?? {},
    JobModifyIndex: existing?.JobModifyIndex ?? 0,
    CreatedEvals: plan.Evaluations,
    NextPeriodicLaunch: nextLaunchOf(job, now),
    Index: Math.max(view.index, 1),
  };
  return { response, existing, planned };
}

/**
 * A singleton job runs only in the region that holds its lease. If no region does, the first region that the job names
 * plans as if it held the lease.
 */
function withExpectedLease(view: StateView, job: Job): StateView {
  const key = jobKey(job.Namespace, job.ID);
  const isNext =
    isSingleton(view, job) && regionsOf(job)[0] === job.Region && (view.votes.get(key)?.Ballot?.Released ?? true);
  return isNext ? { ...view, singletons: new Map([[key, SingletonLease.create({ Status: "held" })]]) } : view;
}

/** Adds the diff against the stored job to the plan's response. */
export async function withDiff({ response, existing, planned }: PlannedJob, clock: Clock): Promise<JobPlanResponse> {
  const Diff = await inSlices(diffJobs(existing, planned), clock);
  annotateDiff(Diff, response.Annotations?.DesiredTGUpdates ?? {});
  return { ...response, Diff };
}

/** The allocations that the plan would evict. */
function preempted(view: StateView, { Placements }: Plan): AllocListStub[] {
  const ids = Placements.flatMap(({ Evictions }) => Object.values(Evictions).flatMap(({ AllocIDs }) => AllocIDs));
  return ids.flatMap((id) => {
    const allocation = view.allocations.get(id);
    return allocation === undefined ? [] : [new AllocationRow(view, allocation)];
  });
}

function evaluationOf(job: Job, id: string): Evaluation {
  return Evaluation.create({
    ID: id,
    Namespace: job.Namespace,
    Priority: job.Priority,
    Type: job.Type,
    TriggeredBy: "job-register",
    JobID: job.ID,
    JobModifyIndex: job.JobModifyIndex,
    Status: "pending",
    AnnotatePlan: true,
  });
}

/** 0 unless the job is periodic and has another launch ahead. */
function nextLaunchOf(job: Job, now: number): number {
  return job.Periodic !== undefined && isPeriodicActive(job) ? (nextLaunch(job.Periodic, now) ?? 0) : 0;
}
