import {
  type GroupCount,
  type Job,
  type Outcome,
  type RestoreCounts,
  type ScaleJob,
  ScalingEvent,
  type ScalingPolicy,
  type TaskGroup,
} from "@steppe/proto";
import { logSupports } from "../log-version.ts";
import type { State } from "../state.ts";
import { done, refuse, type Step } from "../step.ts";
import { groupOf } from "../tables/allocations.ts";
import type { JobState } from "../tables/jobs.ts";
import type { JobView, StateView } from "../view.ts";
import { activeDeployment, decide, inheritStability, waitsForRegions } from "./deployment-lifecycle.ts";
import { followCounts } from "./deployment-totals.ts";
import { createEvaluation } from "./evaluations.ts";
import { keepLoweredCounts } from "./failover.ts";
import { termPassed } from "./lease.ts";
import { carrySource, putJob } from "./register-job.ts";

const BLOCKED = "job scaling blocked due to active deployment";
/** The message of the scaling events that `restoreCounts` records. */
export const COUNTS_RESTORED = "returned to its earlier count after a rollback in another region";

/** Sets a group's count in a new job version, and records a scaling event for the group. */
export function scaleJob(state: State, step: Step, command: ScaleJob): Outcome {
  const job = state.jobs.get(command.Namespace, command.JobID);
  if (job === undefined) return refuse(step, "not-found", `job ${JSON.stringify(command.JobID)} not found`);
  const spec = job.job;
  const { Count: count, JobModifyIndex: expected = spec.JobModifyIndex } = command;
  if (expected !== spec.JobModifyIndex) {
    const conflict = `job exists with conflicting job modify index: ${spec.JobModifyIndex}`;
    return refuse(step, "refused", `Enforcing job modify index ${expected}: ${conflict}`);
  }
  if (count !== undefined && count > 1 && spec.Type === "system") {
    return refuse(step, "invalid", 'jobs of type "system" can only be scaled to 1 or 0');
  }
  const group = spec.TaskGroups.find(({ Name }) => Name === command.Group);
  if (group === undefined) {
    const name = JSON.stringify(command.Group);
    return refuse(step, "invalid", `task group ${name} specified for scaling does not exist in job`);
  }
  const event = { PreviousCount: group.Count ?? 1, Count: count, EvalID: undefined as string | undefined };
  let evaluation: { ID: string; CreateIndex: number } | undefined;
  if (count !== undefined) {
    const conflict = boundsConflict(group.Scaling, count);
    if (conflict !== undefined) return refuse(step, "invalid", conflict);
    if (spec.Stop && !logSupports(state.logVersion, "submittedStop"))
      return refuse(step, "invalid", `job ${JSON.stringify(spec.ID)} is stopped`);
    if (!mayScale(state, job)) return refuse(step, "invalid", BLOCKED);
    setCounts(state, step, job, [{ Name: command.Group, Count: count }]);
    const evaluates = spec.Periodic === undefined && (spec.ParameterizedJob === undefined || spec.Dispatched);
    if (evaluates) evaluation = createEvaluation(state, step, job.job, "job-scaling");
    event.EvalID = evaluation?.ID;
  }
  job.addScalingEvent(command.Group, {
    ...event,
    Message: command.Message,
    Error: command.Error,
    Meta: command.Meta,
    Time: step.time,
    CreateIndex: step.index,
  });
  state.touchScaling(step, job, command.Group);
  state.refreshStatus(step, job);
  return done(step, {
    EvalID: evaluation?.ID ?? "",
    EvalCreateIndex: evaluation?.CreateIndex ?? 0,
    JobModifyIndex: job.job.JobModifyIndex,
  });
}

export function restoreCounts(state: State, step: Step, command: RestoreCounts): Outcome {
  if (termPassed(state, command.Term)) return refuse(step, "stale-term", "the lease term has passed");
  const job = state.jobs.get(command.Namespace, command.JobID);
  if (job?.job.JobModifyIndex !== command.JobModifyIndex || !mayScale(state, job)) return done(step);
  const before = job.job;
  setCounts(state, step, job, command.Counts);
  keepLoweredCounts(state, step, job, before);
  const EvalID = createEvaluation(state, step, job.job, "job-scaling").ID;
  const event = { EvalID, Message: COUNTS_RESTORED, Time: step.time, CreateIndex: step.index };
  for (const { Name, Count } of command.Counts) {
    job.addScalingEvent(
      Name,
      ScalingEvent.create({ ...event, Count, PreviousCount: groupOf(before, Name)?.Count ?? 1 }),
    );
    state.touchScaling(step, job, Name);
  }
  state.refreshStatus(step, job);
  return done(step);
}

/** Whether `restoreCounts` made that version. */
export function hasRestoredCounts({ scalingEvents }: JobView, { JobModifyIndex }: Job): boolean {
  return [...scalingEvents.values()]
    .flat()
    .some((it) => it.CreateIndex === JobModifyIndex && it.Message === COUNTS_RESTORED);
}

/** As in Nomad, an active deployment blocks scaling. One that only waits for other regions does not. */
export function mayScale({ logVersion, deployments }: StateView, { job }: JobView): boolean {
  const latest = deployments.latest(job.Namespace, job.ID);
  if (!latest?.active) return true;
  return logSupports(logVersion, "scalingInRollout") && waitsForRegions(latest.deployment);
}

/** A waiting deployment passes to the new version, so the region keeps its place in the rollout, and any hold. */
function setCounts(state: State, step: Step, job: JobState, counts: readonly GroupCount[]): void {
  const [before, waiting] = [job.job, activeDeployment(state, job)];
  const deployment = waiting?.deployment;
  putJob(state, step, withCounts(before, counts), job);
  carrySource(state, job, job.sourceOf(before.Version));
  inheritStability(state, step, job, before);
  if (waiting === undefined) return;
  const { Version: JobVersion, ModifyIndex: JobModifyIndex, JobModifyIndex: JobSpecModifyIndex } = job.job;
  decide(state, step, waiting, { ...deployment, JobVersion, JobModifyIndex, JobSpecModifyIndex });
  if (before.Type === "service") followCounts(state, step, job);
}

export function withCounts(job: Job, counts: readonly Pick<TaskGroup, "Name" | "Count">[]): Job {
  const TaskGroups = job.TaskGroups.map((group) => {
    const Count = counts.find(({ Name }) => Name === group.Name)?.Count;
    return Count === undefined ? group : { ...group, Count };
  });
  return { ...job, TaskGroups };
}

function boundsConflict(policy: ScalingPolicy | undefined, count: number): string | undefined {
  if (policy === undefined) return undefined;
  const { Min = 0, Max } = policy;
  if (count < Min) return `group count was less than scaling policy minimum: ${count} < ${Min}`;
  if (Max !== undefined && count > Max) return `group count was greater than scaling policy maximum: ${count} > ${Max}`;
  return undefined;
}
