// Fetches the reasons why jobs are not running. Best effort: a token may be allowed to list jobs but not read them.

import {
  allocationReasons,
  ignoreApiError,
  type JobListStub,
  type JobRegions,
  type JobState,
  whyNotRunning,
} from "@steppe/api-client";
import type { HealthSources } from "../output/jobs.ts";
import type { RegionalReason } from "../output/reasons.ts";
import type { Api } from "./connection.ts";
import { regionsOfJobs } from "./job-regions.ts";

/** The most jobs to inspect. Each costs three requests, and a list may have thousands of jobs. */
const TROUBLED_MAX = 50;

/** A filter for allocations that a job's summary counts as running, although their tasks may be failing. */
const SUSPECTS =
  'ClientStatus == "running" and (DeploymentStatus.Healthy == false or any TaskStates as _, task { task.Restarts != 0 or task.State == "pending" })';

/** The reasons why a multiregion job is not running, from each reachable region that has the job. */
export async function reasonsByRegion(api: Api, { ID, Namespace, Regions }: JobRegions): Promise<RegionalReason[]> {
  const reachable = (Regions ?? []).filter(({ Contact, Job }) => Contact === "reachable" && Job != null);
  const reasons = reachable.map(async ({ Region }) => {
    const state = await stateOf(api.with({ region: Region, namespace: Namespace }), ID);
    return state === undefined ? [] : whyNotRunning(state).map((reason) => ({ ...reason, Region }));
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

/** Fetches the job, allocations and evaluations of each listed job that may be unhealthy. */
async function statesOfTroubled(
  api: Api,
  jobs: readonly JobListStub[],
  copied: readonly string[],
): Promise<ReadonlyMap<JobListStub, JobState>> {
  const regionOf = ({ Region = api.connection.region }: JobListStub): string => Region;
  const candidates = jobs.filter((it) => !it.Stop && !it.Multiregion && !copied.includes(regionOf(it)));
  const byRegion = [...Map.groupBy(candidates, regionOf)].map(([region, its]) =>
    withFailingTasks(api.with({ region }), its),
  );
  const current = [...(await Promise.all(byRegion)).flat(), ...candidates.filter(hasShortfall)];
  // A job summary still counts failed allocations after they are replaced, so jobs whose only sign of trouble is that
  // count are inspected last.
  const past = candidates
    .filter((it) => countOf(it, "Failed") > 0)
    .sort((a, b) => Number(a.Status === "dead") - Number(b.Status === "dead"));
  const states = [...new Set([...current, ...past])].slice(0, TROUBLED_MAX).map(async (job) => {
    const state = await stateOf(api.with({ region: regionOf(job), namespace: job.Namespace }), job.ID);
    return state === undefined ? [] : [[job, state] as const];
  });
  return new Map((await Promise.all(states)).flat());
}

async function withFailingTasks(api: Api, jobs: readonly JobListStub[]): Promise<JobListStub[]> {
  const suspects = await api.call("GET /v1/allocations", { query: { filter: SUSPECTS } }).catch(ignoreApiError);
  const failing = (suspects ?? []).filter((it) => allocationReasons(it).length > 0);
  const names = new Set(failing.map(({ Namespace, JobID }) => `${Namespace}/${JobID}`));
  return jobs.filter(({ Namespace, ID }) => names.has(`${Namespace}/${ID}`));
}

function hasShortfall(job: JobListStub): boolean {
  if (countOf(job, "Queued", "Starting") > 0) return true;
  // A system job queues no allocations for infeasible nodes, so check whether it runs at all.
  if (job.Type === "system") return countOf(job, "Running") === 0;
  return (
    job.Type === "sysbatch" &&
    !job.Periodic &&
    !job.ParameterizedJob &&
    countOf(job, "Running", "Complete", "Failed") === 0
  );
}

function countOf(
  { JobSummary }: JobListStub,
  ...columns: readonly ("Queued" | "Starting" | "Running" | "Complete" | "Failed")[]
): number {
  const counts = Object.values(JobSummary?.Summary ?? {}).flatMap((group) => columns.map((it) => group[it]));
  return counts.reduce((sum, it) => sum + it, 0);
}

async function stateOf(api: Api, id: string): Promise<JobState | undefined> {
  return await Promise.all([
    api.call("GET /v1/job/{id}", { id }),
    api.call("GET /v1/job/{id}/allocations", { id }),
    api.call("GET /v1/job/{id}/evaluations", { id }),
  ]).then(([job, allocations, evaluations]) => ({ job, allocations, evaluations }), ignoreApiError);
}
