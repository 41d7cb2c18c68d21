// Reads the per-region status of multiregion jobs. Best effort: Nomad lacks the routes, and a token may be denied.
import { ignoreApiError, type JobListStub, type JobRegions } from "@steppe/api-client";
import type { Api } from "./connection.ts";

export function regionsOfJob(api: Api, id: string): Promise<JobRegions | undefined> {
  return fromAnyRegion(api, (region) => api.call("GET /v1/job/{id}/regions", { id, region }));
}

/** Reads the per-region status of all multiregion jobs in one request. Sends none if `jobs` has no such job. */
export async function regionsOfJobs(api: Api, jobs: readonly JobListStub[]): Promise<readonly JobRegions[]> {
  if (!jobs.some(({ Multiregion }) => Multiregion)) return [];
  return (await fromAnyRegion(api, (region) => api.call("GET /v1/jobs/regions", { region }))) ?? [];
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
