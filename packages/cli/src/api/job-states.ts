// Reads what explains why jobs are not running. Commands go on without it: a token may list jobs and not read them.
import {
  type InRegion,
  ignoreApiError,
  type JobListStub,
  type JobRegion,
  type JobRegions,
  type Reason,
  whyNotRunning,
} from "@steppe/api-client";
import type { FullJobState, HealthSources } from "../output/jobs.ts";
import type { Api } from "./connection.ts";
import { regionsOfJobs } from "./job-regions.ts";

/** Each costs three requests, and a list may have thousands of jobs. */
const TROUBLED_MAX = 50;

/** Of a multiregion job, in each reachable region that is short of healthy allocations or has not deployed it. */
export async function reasonsByRegion(api: Api, { ID, Namespace, Regions }: JobRegions): Promise<InRegion<Reason>[]> {
  const reasons = (Regions ?? []).filter(isInTrouble).map(async ({ Region }) => {
    const state = await stateOf(api.with({ region: Region, namespace: Namespace }), ID);
    return state === undefined ? [] : whyNotRunning(state).map((reason) => ({ ...reason, Region }));
  });
  return (await Promise.all(reasons)).flat();
}

function isInTrouble({ Contact, Job, Wanted, Healthy, Blocked }: JobRegion): boolean {
  if (Contact !== "reachable" || Job == null) return false;
  return Healthy < Wanted || Blocked || !["", "successful"].includes(Job.DeploymentStatus);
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

/** Of the listed jobs whose summary has allocations that do not run; those that have not ended come first. */
async function statesOfTroubled(
  api: Api,
  jobs: readonly InRegion<JobListStub>[],
  copied: readonly string[],
): Promise<ReadonlyMap<JobListStub, FullJobState>> {
  const regionOf = ({ Region = api.connection.region }: InRegion<JobListStub>): string => Region;
  const troubled = jobs
    .filter((it) => !it.Stop && !it.Multiregion && !copied.includes(regionOf(it)) && hasShortfall(it))
    .sort((a, b) => Number(a.Status === "dead") - Number(b.Status === "dead"))
    .slice(0, TROUBLED_MAX);
  const states = troubled.map(async (job) => {
    const state = await stateOf(api.with({ region: regionOf(job), namespace: job.Namespace }), job.ID);
    return state === undefined ? [] : [[job, state] as const];
  });
  return new Map((await Promise.all(states)).flat());
}

function hasShortfall({ JobSummary }: JobListStub): boolean {
  return Object.values(JobSummary?.Summary ?? {}).some(
    ({ Queued, Starting, Failed }) => Queued + Starting + Failed > 0,
  );
}

async function stateOf(api: Api, id: string): Promise<FullJobState | undefined> {
  return await Promise.all([
    api.call("GET /v1/job/{id}", { id }),
    api.call("GET /v1/job/{id}/allocations", { id }),
    api.call("GET /v1/job/{id}/evaluations", { id }),
  ]).then(([job, allocations, evaluations]) => ({ job, allocations, evaluations }), ignoreApiError);
}
