// Reads the per-region status of multiregion jobs. Best effort: older agents lack the routes; a token may be denied.
import { setTimeout as sleep } from "node:timers/promises";
import {
  ApiError,
  type DeployOrigin,
  type DeployResult,
  deployResult,
  ignoreApiError,
  type JobListStub,
  type JobRegions,
} from "@steppe/api-client";
import type { Api } from "./connection.ts";

/** How often a deploy that stands still is looked at again. */
const RECHECK_MS = 2_000;

export function regionsOfJob(api: Api, id: string): Promise<JobRegions | undefined> {
  return fromAnyRegion(api, (region) => api.call("GET /v1/job/{id}/regions", { id, region }));
}

/** Reads the per-region status of all multiregion jobs in one request. Sends none if `jobs` has no such job. */
export async function regionsOfJobs(api: Api, jobs: readonly JobListStub[]): Promise<readonly JobRegions[]> {
  if (!jobs.some(({ Multiregion }) => Multiregion)) return [];
  return (await fromAnyRegion(api, (region) => api.call("GET /v1/jobs/regions", { region }))) ?? [];
}

/**
 * Yields the job's status at each change, up to the one that ends its deploy. Starts from `job`. While the agent's
 * region cannot respond, as during an election, all regions count as unreadable.
 */
export async function* watchDeploy(
  api: Api,
  job: JobRegions,
  origin: DeployOrigin | undefined,
): AsyncGenerator<readonly [JobRegions, DeployResult]> {
  // The agent's own region, because the one that the command names may be lost.
  const read = { id: job.ID, namespace: job.Namespace, region: "", stale: false };
  let [latest, index, deployedAt] = [job, 0, performance.now()];
  for (;;) {
    const result = deployResult(latest, origin, performance.now() - deployedAt);
    yield [latest, result];
    if (result.isOver) return;
    try {
      const query = { index, wait: `${RECHECK_MS}ms` };
      ({ body: latest, index } = await api.reply("GET /v1/job/{id}/regions", { ...read, query }));
    } catch (error) {
      if (error instanceof ApiError && error.status === 404) throw new Error(`job "${job.ID}" was purged`);
      if (!(error instanceof ApiError && error.status >= 500)) throw error;
      const unreadable = { Contact: "unreadable", ContactDescription: error.message };
      latest = { ...latest, Regions: (latest.Regions ?? []).map((it) => ({ ...it, ...unreadable })) };
      index = 0;
      await sleep(RECHECK_MS);
    }
    if (result.outcome === "deploying") deployedAt = performance.now();
  }
}

/**
 * Asks the agent's own region first, because the region named by `-region` may be unreachable. Then asks the named
 * region, because the token may be valid only there.
 */
async function fromAnyRegion<T>({ connection }: Api, ask: (region: string) => Promise<T>): Promise<T | undefined> {
  const answer = await ask("").catch(ignoreApiError);
  if (answer !== undefined || ["", "*"].includes(connection.region)) return answer;
  return await ask(connection.region).catch(ignoreApiError);
}
