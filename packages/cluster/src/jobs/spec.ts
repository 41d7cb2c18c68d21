// A job as it is written, before the servers have filled in its defaults.

interface HasServices {
  readonly Services?: readonly { readonly Name?: string }[] | null;
}

interface Group extends HasServices {
  readonly Count?: number | null | undefined;
  readonly Tasks?: readonly (HasServices & { readonly Driver?: string })[] | null;
}

export interface JobSpec {
  readonly ID: string;
  readonly Type?: string | null;
  readonly Periodic?: unknown;
  readonly ParameterizedJob?: unknown;
  readonly Region?: string | null;
  readonly Namespace?: string | null;
  readonly Meta?: Readonly<Record<string, string>> | null;
  readonly Multiregion?: {
    readonly Regions?: readonly { readonly Name: string; readonly Count?: number | null }[] | null;
  } | null;
  readonly TaskGroups?: readonly Group[] | null;
}

/** Whether the job runs in only one of its regions at a time. */
export function isSingleton({ Meta }: Pick<JobSpec, "Meta">): boolean {
  return Meta?.steppe_singleton === "true";
}

export function namespaceOf(job: JobSpec): string {
  return job.Namespace || "default";
}

/** A more helpful error than the scheduler's, which only reports that no node has the driver. */
export const NEEDS_DOCKER_JOBS =
  "the docker driver requires a cluster in containers to be started with -docker-jobs (dockerJobs in the library)";

export function driversOf({ TaskGroups }: JobSpec): string[] {
  return (TaskGroups ?? []).flatMap(({ Tasks }) => Tasks ?? []).flatMap(({ Driver }) => Driver ?? []);
}

/** The regions that the job runs in. Defaults to the first of the cluster's `regions`. */
export function regionsOf({ Region, Multiregion }: JobSpec, regions: readonly string[]): string[] {
  if (Multiregion?.Regions?.length) return Multiregion.Regions.map(({ Name }) => Name);
  return Region && (Region !== "global" || regions.includes(Region)) ? [Region] : regions.slice(0, 1);
}
