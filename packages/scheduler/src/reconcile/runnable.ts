import type { Job } from "@steppe/proto";

/** False for stopped jobs, and for periodic and parameterized parent jobs, which have no allocations of their own. */
export function isRunnable(job: Job): boolean {
  const isTemplate = job.Periodic !== undefined || (job.ParameterizedJob !== undefined && !job.Dispatched);
  return !job.Stop && !isTemplate;
}
