// Reads the view of multiregion jobs. Commands go on without it: an older agent lacks it, and a token may not read it.
import { ignoreApiError, type JobListStub, type JobRegions } from "@steppe/api-client";
import type { Api } from "./connection.ts";

export function regionsOfJob(api: Api, id: string): Promise<JobRegions | undefined> {
  return fromAnyRegion(api, (region) => api.call("GET /v1/job/{id}/regions", { id, region }));
}

/** One request for a whole list, and none if it has no multiregion job. */
export async function regionsOfJobs(api: Api, jobs: readonly JobListStub[]): Promise<readonly JobRegions[]> {
  if (!jobs.some(({ Multiregion }) => Multiregion)) return [];
  return (await fromAnyRegion(api, (region) => api.call("GET /v1/jobs/regions", { region }))) ?? [];
}

/** The agent's region first, since the other may be unreachable. But the token may be valid only in that one. */
async function fromAnyRegion<T>({ connection }: Api, ask: (region: string) => Promise<T>): Promise<T | undefined> {
  const answer = await ask("").catch(ignoreApiError);
  if (answer !== undefined || ["", "*"].includes(connection.region)) return answer;
  return await ask(connection.region).catch(ignoreApiError);
}
