import type { Job, MultiregionRegion, OwedCopies, RegionCount, TaskGroup } from "@steppe/proto";
import { failoverPolicyOf } from "./failover.ts";

/** Whether the job names the regions it runs in. */
export function namesRegions({ Multiregion }: Pick<Job, "Multiregion">): boolean {
  return (Multiregion?.Regions.length ?? 0) > 0;
}

/** Whether the job is a regional job of a multiregion job. A launch inherits the block, but belongs to one region. */
export function isRegionalJob(job: Job): boolean {
  return namesRegions(job) && job.ParentID === "";
}

/** The names of its regions, in the job's order, which is the order of its rollouts. */
export function regionsOf({ Multiregion }: Pick<Job, "Multiregion">): string[] {
  return (Multiregion?.Regions ?? []).map(({ Name }) => Name);
}

/**
 * The submitted job as one of its regions runs it: with that region's datacenters, node pool and metadata, and
 * its count where a group leaves it at 0. Undefined where the job does not name the region.
 */
export function regionalJob(job: Job, region: string): Job | undefined {
  const own = job.Multiregion?.Regions.find(({ Name }) => Name === region);
  return own && inRegion(job, own);
}

function inRegion(job: Job, { Name, Datacenters, NodePool, Meta }: MultiregionRegion): Job {
  const regional = structuredClone(job);
  regional.Region = Name;
  if (Datacenters.length > 0) regional.Datacenters = [...Datacenters];
  else if (regional.Datacenters.length === 0) regional.Datacenters = ["*"];
  regional.NodePool = NodePool || job.NodePool;
  regional.Meta = { ...job.Meta, ...Meta };
  for (const group of regional.TaskGroups) {
    // A count that is left out stays so: the minimum of a scaling block may fill it in.
    if (group.Count !== undefined || isStandby(job, Name)) group.Count = countIn(job, Name, group);
    if (group.Scaling?.Min && isStandby(job, Name)) group.Scaling.Min = 0;
  }
  return regional;
}

/** The count that a group of the submitted job has in one region. */
export function countIn(job: Job, region: string, group: Pick<TaskGroup, "Count"> & Partial<TaskGroup>): number {
  if (isStandby(job, region)) return 0;
  if (group.Count === undefined) return group.Scaling?.Min ?? 1;
  return group.Count || (job.Multiregion?.Regions.find(({ Name }) => Name === region)?.Count ?? 1);
}

/** By group: a region's count under a registration, which may preserve another than the submitted job gives it. */
export function registeredCounts(
  { Job: job, Counts }: Pick<OwedCopies, "Job" | "Counts">,
  region: string,
): Map<string, Pick<RegionCount, "Count" | "Since">> {
  if (job === undefined || !regionsOf(job).includes(region)) return new Map();
  const declared = job.TaskGroups.map((it) => ({ Group: it.Name, Count: countIn(job, region, it), Since: undefined }));
  return new Map([...declared, ...Counts.filter((it) => it.Region === region)].map((it) => [it.Group, it]));
}

function isStandby(job: Job, region: string): boolean {
  return failoverPolicyOf(job)?.standbys.includes(region) ?? false;
}
