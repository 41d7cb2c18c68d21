// Each region's own counts of a job, as far as this region knows them, and how a registration preserves them. A
// registration that preserves counts carries each region's last known count. That count is used when other regions take
// over the region's instances, and by a region that was wiped or has missed a change of its count.
import { countIn, failoverPolicyOf, regionsOf, registeredCounts } from "@steppe/model";
import type { GroupCount, Job, RegionCount } from "@steppe/proto";
import { groupNameIn, type JobView, renamed, type StateView } from "@steppe/state";
import { rolloutInForce } from "./differences.ts";
import { newestRegistration, type Registration, registrationsInForce } from "./registrations.ts";
import { inferGroup } from "./submitted.ts";

/** Instance counts by task group name. */
export type Counts = ReadonlyMap<string, number>;

/** A region's counts as it last reported them, which `job scale` may have changed, or else as they were registered. */
export function ownCounts(view: StateView, entry: JobView, region: string): Counts {
  const registered = registeredIn(view, entry, region);
  const scaled = view.failovers.get(entry.key)?.Scaled.find((it) => it.Region === region);
  const counts = new Map([...registered].map(([group, { Count }]) => [group, Count]));
  if (scaled === undefined || counts.size === 0) return counts;
  for (const { Name, Count } of scaled.Counts) {
    const group = renamed(Name, scaled.Counts, entry.job.TaskGroups);
    // A count that the region reported under an earlier registration still applies if the newest registration preserved
    // the count. A registration never preserves the count of 0 that a stopped job reports.
    const since = scaled.Stopped ? rolloutInForce(view, entry) : (registered.get(group)?.Since ?? entry.rollout);
    if (scaled.Rollout >= since) counts.set(group, Count);
  }
  return counts;
}

export function declaredCounts(view: StateView, entry: JobView, region: string): Counts {
  return new Map([...registeredIn(view, entry, region)].map(([group, { Count }]) => [group, Count]));
}

/**
 * A region's registered counts. If the local region has reverted the job, they come from the registration that was
 * reverted to, as the local region's counts do.
 */
function registeredIn(view: StateView, entry: JobView, region: string): ReturnType<typeof registeredCounts> {
  const { job } = entry;
  if (region === job.Region) {
    return new Map([...groupCounts(job)].map(([group, Count]) => [group, { Count, Since: undefined }]));
  }
  const inferred = () => ({ ...job, TaskGroups: job.TaskGroups.map((it, at) => inferGroup(job, [job], it, at)) });
  const inForce = registrationsInForce(view, entry);
  if (inForce.length === 0) return registeredCounts({ Job: inferred(), Counts: [] }, region);
  const source = inForce.find(({ Job }) => regionsOf(Job).includes(region));
  if (source === undefined) return new Map();
  const Since = source === inForce.at(-1) ? undefined : source.Rollout;
  return new Map(
    [...registeredCounts(source, region)].map(([TaskGroup, it]) => [
      groupNameIn(job, { Job: source.Job, TaskGroup }),
      { Count: it.Count, Since: it.Since ?? Since },
    ]),
  );
}

export function groupCounts({ TaskGroups }: Job): Counts {
  return new Map(TaskGroups.map(({ Name, Count = 1 }) => [Name, Count]));
}

/** Which counts to keep: `all` for `PreserveCounts`, or only those whose declared value is `unchanged`. */
export type Preserve = "all" | "unchanged";

/**
 * The counts that a new registration leaves as they are in each region. If a client sent back a job with one region's
 * values applied, or reverts the job, `source` is the registration from which `submitted` was reconstructed. It need
 * not be the newest.
 */
export function preservedCounts(
  view: StateView,
  entry: JobView | undefined,
  submitted: Job,
  preserve: Preserve,
  source: Registration | undefined,
): RegionCount[] {
  const newest = (entry && newestRegistration(view, entry.key)) ?? source;
  return regionsOf(submitted).flatMap((Region) => {
    const [reported, registered] = [ownCounts, declaredCounts].map((counts) => entry && counts(view, entry, Region));
    const [inNewest, inSource] = [newest, source].map((it) => ({
      declared: registeredCounts({ Job: it?.Job, Counts: [] }, Region),
      registered: it && registeredCounts(it, Region),
    }));
    return submitted.TaskGroups.flatMap((group): RegionCount[] => {
      const [Group, declared] = [group.Name, countIn(submitted, Region, group)];
      if (preserve === "all" || inNewest?.declared.get(Group)?.Count === declared) {
        const before = inNewest?.registered?.get(Group);
        const Since = before === undefined ? 0 : (before.Since ?? newest?.Rollout);
        // A region that has stopped the job reports 0, but will run its old count when the job starts again.
        return [{ Region, Group, Count: reported?.get(Group) || (registered?.get(Group) ?? declared), Since }];
      }
      // If `source`, the registration that is submitted again, had preserved a count, restore that count.
      const isRestored = inSource?.declared.get(Group)?.Count === declared;
      const Count = (isRestored ? inSource.registered?.get(Group)?.Count : undefined) ?? declared;
      return Count === declared ? [] : [{ Region, Group, Count, Since: undefined }];
    });
  });
}

/**
 * Sets a regional job's counts from its registration. Returns whether all current counts are kept. In that case the
 * state machine can preserve them when it applies the command, so that a concurrent scaling is not overwritten.
 */
export function applyCounts(
  view: StateView,
  entry: JobView | undefined,
  job: Job,
  registered: readonly RegionCount[],
): boolean {
  const counts = new Map(registered.filter(({ Region }) => Region === job.Region).map((it) => [it.Group, it]));
  const current: Counts = entry === undefined ? new Map() : groupCounts(entry.job);
  // The last registration applied here. A global stop does not count: the region may have received it without the
  // registration before it.
  const applied = (entry && newestRegistration(view, entry.key)?.Rollout) ?? entry?.rollout ?? 0;
  let isAllPreserved = counts.size > 0;
  for (const group of job.TaskGroups) {
    const { Count = group.Count, Since = Infinity } = counts.get(group.Name) ?? {};
    const preserved = applied >= Since ? current.get(group.Name) : undefined;
    group.Count = preserved ?? Count;
    isAllPreserved &&= preserved !== undefined || !current.has(group.Name);
  }
  return isAllPreserved;
}

/** Warns if the registration lowers a count that `region` is known to have scaled or preserved. */
export function loweredCounts(
  view: StateView,
  registration: Pick<Registration, "Job" | "Counts">,
  region: string,
): string[] {
  const entry = view.jobs.get(registration.Job.Namespace, registration.Job.ID);
  if (entry === undefined) return [];
  const before = registeredCounts({ Job: newestRegistration(view, entry.key)?.Job, Counts: [] }, region);
  const after = registeredCounts(registration, region);
  return [...ownCounts(view, entry, region)].flatMap(([group, count]) => {
    const [declared, next] = [before.get(group)?.Count ?? count, after.get(group)];
    if (count === declared || next === undefined || next.Since !== undefined || next.Count >= count) return [];
    return `region "${region}" had scaled group "${group}" to ${count}, and this job lowers it to ${next.Count}`;
  });
}

export function countsOf(groups: readonly GroupCount[]): Counts {
  return new Map(groups.map(({ Name, Count }) => [Name, Count]));
}

/**
 * Regions take over lost instances in proportion to their own counts. A standby region runs nothing, so its `region`
 * block's `count` is used.
 */
export function standbyWeightOf(job: Job, region: string): number | undefined {
  if (!failoverPolicyOf(job)?.standbys.includes(region)) return undefined;
  return job.Multiregion?.Regions.find(({ Name }) => Name === region)?.Count || 1;
}
