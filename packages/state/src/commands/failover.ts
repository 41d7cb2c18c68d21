// What a region's leader and its operators record about other regions, and the counts that follow from it.
import { type Outcome, RegionRecord, type SetFailovers, type UpdateRegion } from "@steppe/proto";
import type { State } from "../state.ts";
import { done, refuse, type Step } from "../step.ts";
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

export function setFailovers(state: State, step: Step, { Term, Jobs }: SetFailovers): Outcome {
  if (termPassed(state, Term)) return refuse(step, "stale-term", "the lease term has passed");
  for (const decision of Jobs) {
    const job = state.jobs.get(decision.Namespace, decision.JobID);
    // It was purged while the leader decided.
    if (job === undefined) continue;
    const counts = () => job.job.TaskGroups.map((group) => wantedCount(state, job.job, group)).join();
    const before = counts();
    const isEmpty = decision.Covers.length + decision.Extra.length + decision.Scaled.length === 0;
    state.putFailover(step, job.key, isEmpty ? undefined : decision);
    if (job.job.Stop || counts() === before) continue;
    followCounts(state, step, job);
    createEvaluation(state, step, job.job, "region-failover");
    state.refreshStatus(step, job);
  }
  return done(step);
}
