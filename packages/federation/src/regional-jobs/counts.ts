// What each region of a job runs of its own, as far as this region knows.
import { countIn, failoverPolicyOf } from "@steppe/model";
import type { GroupCount, Job } from "@steppe/proto";
import type { JobView, StateView } from "@steppe/state";

/** By group. */
export type Counts = ReadonlyMap<string, number>;

/** A region's counts as it last reported them, which `job scale` may have changed, or else as the job has them. */
export function ownCounts(view: StateView, entry: JobView, region: string): Counts {
  const scaled = view.failovers
    .get(entry.key)
    ?.Scaled.find((it) => it.Region === region && it.Rollout === entry.rollout);
  return scaled === undefined ? declaredCounts(view, entry, region) : countsOf(scaled.Counts);
}

export function declaredCounts(view: StateView, { job, key }: JobView, region: string): Counts {
  const submitted = view.registrations.get(key)?.Write?.Job ?? guessSubmitted(job);
  const groups = region === job.Region ? job.TaskGroups : submitted.TaskGroups;
  return new Map(
    groups.map((it) => [it.Name, region === job.Region ? (it.Count ?? 1) : countIn(submitted, region, it)]),
  );
}

/** For a job stored before registrations were: a group with this region's count is taken to have left it open. */
function guessSubmitted(job: Job): Job {
  const regional = countIn(job, job.Region, { Count: 0 });
  return { ...job, TaskGroups: job.TaskGroups.map((it) => (it.Count === regional ? { ...it, Count: 0 } : it)) };
}

export function countsOf(groups: readonly GroupCount[]): Counts {
  return new Map(groups.map(({ Name, Count }) => [Name, Count]));
}

/** Regions take over in proportion to their own counts. A standby has none, and goes by the `count` of its region. */
export function weightOf(job: Job, region: string, ownCount: number): number {
  if (!failoverPolicyOf(job)?.standbys.includes(region)) return ownCount;
  return job.Multiregion?.Regions.find(({ Name }) => Name === region)?.Count || 1;
}
