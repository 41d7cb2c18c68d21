// Fetches the reasons why jobs are not running. Best effort: a token may be allowed to list jobs but not read them.

import {
  allocationReasons,
  diagnoseEach,
  diagnoseJob,
  ignoreApiError,
  type JobListStub,
  type JobRegions,
  readJobState,
} from "@steppe/api-client";
import type { HealthSources } from "../output/jobs.ts";
import type { RegionalReason } from "../output/reasons.ts";
import type { Api } from "./connection.ts";
import { regionsOfJobs } from "./job-regions.ts";

/** A filter for allocations that a job's summary counts as starting or running, although their tasks may be failing. */
const SUSPECTS =
  '(ClientStatus == "running" or ClientStatus == "pending") and (DeploymentStatus.Healthy == false or any TaskStates as _, task { task.Restarts != 0 or task.State == "pending" })';

/** The reasons why a multiregion job is not running, from each reachable region that has the job. */
export async function reasonsByRegion(api: Api, { ID, Namespace, Regions }: JobRegions): Promise<RegionalReason[]> {
  const reachable = (Regions ?? []).filter(({ Contact, Job }) => Contact === "reachable" && Job != null);
  const reasons = reachable.map(async ({ Region }) => {
    const regional = api.with({ region: Region, namespace: Namespace });
    const state = await readJobState(regional, ID).catch(ignoreApiError);
    return state === undefined ? [] : (await diagnoseJob(regional, state)).map((reason) => ({ ...reason, Region }));
  });
  return (await Promise.all(reasons)).flat();
}

/** Fetches the data for a job list's Health column. `copied` names the regions served from a read replica. */
export async function healthSources(
  api: Api,
  jobs: readonly JobListStub[],
  copied: readonly string[],
): Promise<HealthSources> {
  const [multiregion, states] = await Promise.all([regionsOfJobs(api, jobs), statesOfTroubled(api, jobs, copied)]);
  return { multiregion, states, copied };
}

/** Explains each listed job that may be unhealthy, with a constant number of requests to each region. */
async function statesOfTroubled(
  api: Api,
  jobs: readonly JobListStub[],
  copied: readonly string[],
): Promise<HealthSources["states"]> {
  const regionOf = ({ Region = api.connection.region }: JobListStub): string => Region;
  const candidates = jobs.filter((it) => !it.Stop && !it.Multiregion && !copied.includes(regionOf(it)));
  const byRegion = [...Map.groupBy(candidates, regionOf)].map(async ([region, its]) => {
    const regional = api.with({ region });
    const troubled = new Set([...(await withFailingTasks(regional, its)), ...its.filter(hasShortfall)]);
    return [...((await diagnoseEach(regional, [...troubled]).catch(ignoreApiError)) ?? [])];
  });
  return new Map((await Promise.all(byRegion)).flat());
}

async function withFailingTasks(api: Api, jobs: readonly JobListStub[]): Promise<JobListStub[]> {
  const suspects = await api.call("GET /v1/allocations", { query: { filter: SUSPECTS } }).catch(ignoreApiError);
  const failing = (suspects ?? []).filter((it) => allocationReasons(it).length > 0);
  const names = new Set(failing.map(({ Namespace, JobID }) => `${Namespace}/${JobID}`));
  return jobs.filter(({ Namespace, ID }) => names.has(`${Namespace}/${ID}`));
}

function hasShortfall(job: JobListStub): boolean {
  if (job.Status === "pending" || countOf(job, "Queued", "Failed") > 0) return true;
  // A system job queues no allocations for infeasible nodes, so check whether it runs at all.
  if (job.Type === "system") return countOf(job, "Starting", "Running") === 0;
  return (
    job.Type === "sysbatch" &&
    !job.Periodic &&
    !job.ParameterizedJob &&
    countOf(job, "Starting", "Running", "Complete", "Failed") === 0
  );
}

function countOf(
  { JobSummary }: JobListStub,
  ...columns: readonly ("Queued" | "Starting" | "Running" | "Complete" | "Failed")[]
): number {
  let sum = 0;
  for (const group of Object.values(JobSummary?.Summary ?? {})) for (const it of columns) sum += group[it];
  return sum;
}
