import { ignoreStatus, type StatusSummaryResponse } from "@steppe/api-client";
import { sum } from "@steppe/model/arithmetic";
import { quietApi } from "../../api/request.ts";
import { countJobs, type JobCounts } from "../../job-health.ts";

/** The list is polled, and has every allocation of its jobs. */
const JOBS_MAX = 200;
const ALLOCATIONS_MAX = 2000;

export function activeJobs({ Jobs }: StatusSummaryResponse): number {
  return (Jobs.running ?? 0) + (Jobs.pending ?? 0);
}

/** Undefined if the region is too large for it, or the token may not read all its jobs. */
export async function readJobCounts(
  summary: StatusSummaryResponse,
  options: { readonly region: string; readonly stale?: boolean; readonly signal: AbortSignal },
): Promise<JobCounts | undefined> {
  const active = activeJobs(summary);
  if (active === 0) return countJobs([]);
  const { complete: _, ...allocations } = summary.Allocations;
  if (active > JOBS_MAX || sum(Object.values(allocations)) > ALLOCATIONS_MAX) return undefined;
  const query = { filter: 'Status != "dead"', include_children: true };
  const jobs = await quietApi
    .call("GET /v1/jobs/statuses", { ...options, namespace: "*", query })
    .catch(ignoreStatus(403));
  return jobs === undefined || jobs.length < active ? undefined : countJobs(jobs);
}
