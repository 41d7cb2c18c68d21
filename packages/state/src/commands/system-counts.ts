import type { Job } from "@steppe/proto";
import type { State } from "../state.ts";
import type { Step } from "../step.ts";

/**
 * Before log version 18, a group of a system or sysbatch job ran even with count 0. Sets those counts to 1 in every
 * stored version, so that the upgrade stops no task, and neither does a later revert.
 */
export function raiseSystemCounts(state: State, step: Step): void {
  for (const job of state.jobs.byKey.values()) {
    if (job.job.Type !== "system" && job.job.Type !== "sysbatch") continue;
    // Allocations may hold pruned versions, and outdated copies of tracked ones.
    const versions = [...job.versions, ...[...job.allocations].map((it) => it.Job)];
    const raised = new Map(versions.filter(hasCountZero).map((it) => [it, withCountOne(it)]));
    if (raised.size === 0) continue;
    job.replaceVersions(raised);
    for (const allocation of job.allocations) allocation.Job = raised.get(allocation.Job) ?? allocation.Job;
    job.amend({ ModifyIndex: step.index });
    state.touchJob(step, job);
  }
}

function hasCountZero({ TaskGroups }: Job): boolean {
  return TaskGroups.some(({ Count }) => Count === 0);
}

function withCountOne(job: Job): Job {
  return { ...job, TaskGroups: job.TaskGroups.map((group) => ({ ...group, Count: group.Count || 1 })) };
}
