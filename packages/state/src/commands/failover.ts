// What a region's leader and its operators record about other regions, and the counts that follow from it.
import { regionsOf, registeredCounts } from "@steppe/model";
import {
  type Job,
  JobFailover,
  type Outcome,
  type OwedCopies,
  RegionRecord,
  type SetFailovers,
  type UpdateRegion,
} from "@steppe/proto";
import { COUNT_MOVE_LOG_VERSION } from "../log-version.ts";
import type { State } from "../state.ts";
import { done, refuse, type Step } from "../step.ts";
import { groupOf } from "../tables/allocations.ts";
import type { JobState } from "../tables/jobs.ts";
import { failsOver, wantedCount } from "../wanted-count.ts";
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

export function setFailovers(state: State, step: Step, { Term, Jobs }: SetFailovers): Outcome {
  if (termPassed(state, Term)) return refuse(step, "stale-term", "the lease term has passed");
  for (const decision of Jobs) {
    const job = state.jobs.get(decision.Namespace, decision.JobID);
    // It was purged while the leader decided.
    if (job === undefined) continue;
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
 * A registration may move counts from this region to others. The instances here are then kept as extras, which the leader
 * stops once the others are healthy. Call it before the new registration is recorded.
 */
export function keepMovedCounts(state: State, step: Step, job: JobState, before: Job, registration: OwedCopies): void {
  const previous = state.registrations.get(job.key)?.Write;
  if (state.logVersion < COUNT_MOVE_LOG_VERSION || !previous || before.Stop || !failsOver(state, job.job)) return;
  const decision =
    state.failovers.get(job.key) ?? JobFailover.create({ Namespace: before.Namespace, JobID: before.ID });
  const raisedIn = (region: string, group: string) => {
    const [was, is] = [previous, registration].map((it) => registeredCounts(it, region).get(group));
    if (is === undefined || is.Since !== undefined) return 0;
    const scaled = decision.Scaled.find((it) => it.Region === region && it.Rollout >= (was?.Since ?? previous.Rollout));
    const reported = scaled?.Counts.find(({ Name }) => Name === group)?.Count ?? Infinity;
    // A region that got this registration first has reported its new count already, but need not run it yet.
    return Math.max(0, is.Count - Math.min(reported, was?.Count ?? 0));
  };
  const extras = new Map(decision.Extra.map(({ Name, Count }) => [Name, Count]));
  const moves = job.job.TaskGroups.flatMap(({ Name, Count = 1 }) => {
    const raised = regionsOf(job.job).reduce((sum, region) => sum + raisedIn(region, Name), 0);
    // Counts that move back take the place of the extras that were kept. Extras that cover a region stay on top.
    const kept = decision.Covers.length === 0 ? (extras.get(Name) ?? 0) : 0;
    const moved = Math.max(-kept, Math.min((groupOf(before, Name)?.Count ?? 0) - Count, raised));
    return moved === 0 ? [] : { Name, moved };
  });
  if (moves.length === 0) return;
  for (const { Name, moved } of moves) extras.set(Name, (extras.get(Name) ?? 0) + moved);
  const Extra = [...extras].flatMap(([Name, Count]) => (Count === 0 ? [] : { Name, Count }));
  record(state, step, job, { ...decision, Extra });
}

function record(state: State, step: Step, { key }: JobState, decision: JobFailover): void {
  const isEmpty =
    decision.Covers.length + decision.Extra.length + decision.Scaled.length + decision.History.length === 0;
  state.putFailover(step, key, isEmpty ? undefined : decision);
}
