// What the runner needs to know of a job before the servers have filled in its defaults.

interface HasServices {
  readonly Services?: readonly { readonly Name?: string }[] | null;
}

export interface JobSpec {
  readonly ID: string;
  readonly Region?: string | null;
  readonly Namespace?: string | null;
  readonly Multiregion?: { readonly Regions?: readonly { readonly Name: string }[] | null } | null;
  readonly TaskGroups?: readonly (HasServices & { readonly Tasks?: readonly HasServices[] | null })[] | null;
}

export function namespaceOf(job: JobSpec): string {
  return job.Namespace || "default";
}

/** Whether `id` is that job, or one that it has dispatched or launched. */
export function isOfJob(id: string, job: string): boolean {
  return id === job || id.startsWith(`${job}/`);
}

/** Where the job runs. One that names no region goes to the cluster's first. */
export function regionsOf({ Region, Multiregion }: JobSpec, regions: readonly string[]): string[] {
  if (Multiregion?.Regions?.length) return Multiregion.Regions.map(({ Name }) => Name);
  return Region && (Region !== "global" || regions.includes(Region)) ? [Region] : regions.slice(0, 1);
}

/** The name is empty for a service that the servers will give a default name. */
export function servicesOf({ TaskGroups }: Pick<JobSpec, "TaskGroups">): string[] {
  const owners = (TaskGroups ?? []).flatMap((group) => [group, ...(group.Tasks ?? [])]);
  return owners.flatMap(({ Services }) => Services ?? []).map(({ Name }) => Name ?? "");
}

/** A name that is interpolated or omitted is not known yet, so it matches any service. */
export function mayDeclare(job: JobSpec, service: string): boolean {
  return servicesOf(job).some((name) => name === service || name === "" || name.includes("${"));
}
