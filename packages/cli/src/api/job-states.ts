// Reads what explains why jobs are not running. Commands go on without it: a token may list jobs and not read them.
import {
  allocationReasons,
  type InRegion,
  ignoreApiError,
  type JobListStub,
  type JobRegions,
  type JobState,
  type Reason,
  whyNotRunning,
} from "@steppe/api-client";
import type { HealthSources } from "../output/jobs.ts";
import type { Api } from "./connection.ts";
import { regionsOfJobs } from "./job-regions.ts";

/** Each costs three requests, and a list may have thousands of jobs. */
const TROUBLED_MAX = 50;

/** Running allocations whose tasks may be in trouble all the same. A job's summary counts them as well. */
const SUSPECTS =
  'ClientStatus == "running" and (DeploymentStatus.Healthy == false or any TaskStates as _, task { task.Restarts != 0 or task.State == "pending" })';

/** Of a multiregion job, in each reachable region that has it. */
export async function reasonsByRegion(api: Api, { ID, Namespace, Regions }: JobRegions): Promise<InRegion<Reason>[]> {
  const reachable = (Regions ?? []).filter(({ Contact, Job }) => Contact === "reachable" && Job != null);
  const reasons = reachable.map(async ({ Region }) => {
    const state = await stateOf(api.with({ region: Region, namespace: Namespace }), ID);
    return state === undefined ? [] : whyNotRunning(state).map((reason) => ({ ...reason, Region }));
  });
  return (await Promise.all(reasons)).flat();
}

/** What the Health column of a list of jobs is made from. `copied`: the regions that were read from a copy. */
export async function healthSources(
  api: Api,
  jobs: readonly InRegion<JobListStub>[],
  copied: readonly string[],
): Promise<HealthSources> {
  const [multiregion, states] = await Promise.all([regionsOfJobs(api, jobs), statesOfTroubled(api, jobs, copied)]);
  return { multiregion, states, copied };
}

/** Of the listed jobs that may be in trouble. */
async function statesOfTroubled(
  api: Api,
  jobs: readonly InRegion<JobListStub>[],
  copied: readonly string[],
): Promise<ReadonlyMap<JobListStub, JobState>> {
  const regionOf = ({ Region = api.connection.region }: InRegion<JobListStub>): string => Region;
  const candidates = jobs.filter((it) => !it.Stop && !it.Multiregion && !copied.includes(regionOf(it)));
  const byRegion = [...Map.groupBy(candidates, regionOf)].map(([region, its]) =>
    withFailingTasks(api.with({ region }), its),
  );
  const current = [...(await Promise.all(byRegion)).flat(), ...candidates.filter(hasShortfall)];
  // A summary goes on counting failed allocations after they were replaced, so these come last.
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
  // A system job queues nothing for nodes that do not suit it.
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
