// Failover commands: the status of regions, as recorded by this region's leader and operators, and the extra instance
// counts that result from it.
import { regionsOf, registeredCounts, sameMessage } from "@steppe/model";
import {
  type Job,
  JobFailover,
  type Outcome,
  type OwedCopies,
  RegionRecord,
  type SetFailovers,
  type UpdateRegion,
} from "@steppe/proto";
import { logSupports } from "../log-version.ts";
import { groupNameIn } from "../renamed-groups.ts";
import { movesCounts } from "../start-version.ts";
import type { State } from "../state.ts";
import { done, refuse, type Step } from "../step.ts";
import { groupOf } from "../tables/allocations.ts";
import type { JobState } from "../tables/jobs.ts";
import { wantedCount } from "../wanted-count.ts";
import { followCounts } from "./deployment-totals.ts";
import { createEvaluation } from "./evaluations.ts";
import { termPassed } from "./lease.ts";

export function updateRegion(state: State, step: Step, command: UpdateRegion): Outcome {
  const { Term, Region } = command;
  if (Term !== 0 && termPassed(state, Term)) return refuse(step, "stale-term", "the lease term has passed");
  const before = state.regions.get(Region);
  const after = command.Remove ? undefined : updated(before ?? RegionRecord.create({ Region }), command, step.time);
  if (after === undefined) state.regions.delete(Region);
  else state.regions.set(Region, after);
  step.changes.regions.set(Region, { before, ...step.changes.regions.get(Region), after });
  state.touch(step, "failover", Region);
  return done(step);
}

function updated(record: RegionRecord, command: UpdateRegion, now: number): RegionRecord {
  const { Unreachable = record.Unreachable, Draining = record.Draining, Problem = record.Problem } = command;
  const Since = Unreachable === record.Unreachable ? record.Since : command.Since || now;
  return { ...record, Unreachable, Since, Failed: Unreachable && (command.Failed ?? record.Failed), Draining, Problem };
}

export function setFailovers(state: State, step: Step, { Term, Jobs, Index }: SetFailovers): Outcome {
  if (termPassed(state, Term)) return refuse(step, "stale-term", "the lease term has passed");
  for (const decision of Jobs) {
    const job = state.jobs.get(decision.Namespace, decision.JobID);
    // Skip a job that was purged or changed while the leader was deciding.
    if (job === undefined || (logSupports(state.logVersion, "plan") && Index > 0 && job.job.JobModifyIndex > Index))
      continue;
    const counts = () => job.job.TaskGroups.map((group) => wantedCount(state, job.job, group)).join();
    const before = counts();
    record(state, step, job, decision);
    if (job.job.Stop || counts() === before) continue;
    followCounts(state, step, job);
    createEvaluation(state, step, job.job, "region-failover");
    state.refreshStatus(step, job);
  }
  return done(step);
}

/**
 * Carries failover's extra counts over to the job's next version, following renamed groups. If the extra instances
 * cover for no other region, an increase in the group's own count absorbs them.
 */
export function carryExtras(state: State, step: Step, job: JobState, next: Job): void {
  const decision = state.failovers.get(job.key);
  if (decision === undefined || !logSupports(state.logVersion, "plan")) return;
  const Extra = decision.Extra.flatMap((extra) => {
    const Name = groupNameIn(next, { Job: job.job, TaskGroup: extra.Name });
    const raised = (groupOf(next, Name)?.Count ?? 0) - (groupOf(job.job, extra.Name)?.Count ?? 0);
    const Count = extra.Count - (decision.Covers.length === 0 ? Math.max(0, Math.min(raised, extra.Count)) : 0);
    return Count === 0 ? [] : { Name, Count };
  });
  if (!sameMessage("JobFailover", decision, { ...decision, Extra })) record(state, step, job, { ...decision, Extra });
}

/**
 * A registration may move counts from this region to others. This region then keeps its instances as extras, which the
 * leader stops once the other regions are healthy. Call this before the new registration is recorded.
 */
export function keepMovedCounts(state: State, step: Step, job: JobState, before: Job, registration: OwedCopies): void {
  const { Write: previous, Earlier = [] } = state.registrations.get(job.key) ?? {};
  if (!logSupports(state.logVersion, "countMove") || !previous || before.Stop || !movesCounts(state, job.job)) return;
  const decision = decisionOf(state, job);
  const nameIn = (version: Job | undefined, TaskGroup: string) =>
    version && logSupports(state.logVersion, "plan") ? groupNameIn(version, { Job: job.job, TaskGroup }) : TaskGroup;
  // After a local revert, other regions may run the counts of the previous registration or of the revert's target.
  const reverted = logSupports(state.logVersion, "plan") && Earlier.find(({ Rollout }) => Rollout === before.Rollout);
  const raisedIn = (region: string, group: string) => {
    const [was, inForce, is] = [previous, reverted || previous, registration].map((it) =>
      registeredCounts(it, region).get(nameIn(it.Job, group)),
    );
    // A preserved count is raised too, if this region has missed the registration that set it.
    const isMissed = logSupports(state.logVersion, "missedCountMove") && (is?.Since ?? 0) > previous.Rollout;
    if (is === undefined || (is.Since !== undefined && !isMissed)) return 0;
    const scaled = decision.Scaled.find((it) => it.Region === region && it.Rollout >= (was?.Since ?? previous.Rollout));
    const reported = scaled?.Counts.find(({ Name }) => Name === group)?.Count ?? Infinity;
    // A region that got this registration first has reported its new count already, but need not run it yet.
    return Math.max(0, is.Count - Math.min(reported, was?.Count ?? 0, inForce?.Count ?? 0));
  };
  const extras = new Map(decision.Extra.map(({ Name, Count }) => [Name, Count]));
  const moves = job.job.TaskGroups.flatMap(({ Name, Count = 1 }) => {
    const raised = regionsOf(job.job).reduce((sum, region) => sum + raisedIn(region, Name), 0);
    // A raised count absorbs the extras that cover no region. In later log versions, `carryExtras` does this.
    const kept = decision.Covers.length === 0 && !logSupports(state.logVersion, "plan") ? (extras.get(Name) ?? 0) : 0;
    const moved = Math.max(-kept, Math.min((groupOf(before, nameIn(before, Name))?.Count ?? 0) - Count, raised));
    return moved === 0 ? [] : { Name, moved };
  });
  addExtras(state, step, job, moves);
}

/** The instances beyond a lowered count stay as extras, until the job has its total without them. */
export function keepLoweredCounts(state: State, step: Step, job: JobState, before: Job): void {
  if (!movesCounts(state, job.job)) return;
  const running = [...job.allocations].filter((it) => !it.terminal && !it.isCanary);
  const moves = job.job.TaskGroups.flatMap((group) => {
    const { Name, Count = 1 } = group;
    const lowered = (groupOf(before, groupNameIn(before, { Job: job.job, TaskGroup: Name }))?.Count ?? 0) - Count;
    const surplus =
      running.filter((it) => groupNameIn(job.job, it) === Name).length - wantedCount(state, job.job, group);
    const moved = Math.min(lowered, surplus);
    return moved > 0 ? { Name, moved } : [];
  });
  addExtras(state, step, job, moves);
}

function decisionOf({ failovers }: State, { key, job }: JobState): JobFailover {
  return failovers.get(key) ?? JobFailover.create({ Namespace: job.Namespace, JobID: job.ID });
}

function addExtras(state: State, step: Step, job: JobState, moves: readonly { Name: string; moved: number }[]): void {
  if (moves.length === 0) return;
  const decision = decisionOf(state, job);
  const extras = new Map(decision.Extra.map(({ Name, Count }) => [Name, Count]));
  for (const { Name, moved } of moves) extras.set(Name, (extras.get(Name) ?? 0) + moved);
  const Extra = [...extras].flatMap(([Name, Count]) => (Count === 0 ? [] : { Name, Count }));
  record(state, step, job, { ...decision, Extra });
}

function record(state: State, step: Step, { key }: JobState, decision: JobFailover): void {
  const isEmpty =
    decision.Covers.length + decision.Extra.length + decision.Scaled.length + decision.History.length === 0;
  state.putFailover(step, key, isEmpty ? undefined : decision);
}
