import type { JobView } from "@steppe/state";

/** A job with at least this many allocations is large: it may fill the nodes that concurrent plans would choose. */
export const LARGE = 100;

/** The total count of the job's task groups; 0 if the job no longer exists. */
export function wantedBy(job: JobView | undefined): number {
  return job === undefined ? 0 : job.job.TaskGroups.reduce((sum, { Count }) => sum + (Count ?? 0), 0);
}
