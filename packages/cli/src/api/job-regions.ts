// Reads the per-region status of multiregion jobs. Best effort: an older agent lacks it, and a token may be denied.
import { ignoreApiError, type JobListStub, type JobRegions } from "@steppe/api-client";
import type { Api } from "./connection.ts";

export function regionsOfJob(api: Api, id: string): Promise<JobRegions | undefined> {
  return fromAnyRegion(api, (region) => api.call("GET /v1/job/{id}/regions", { id, region }));
}

/** Makes one request for the whole list, or none if the list has no multiregion job. */
export async function regionsOfJobs(api: Api, jobs: readonly JobListStub[]): Promise<readonly JobRegions[]> {
  if (!jobs.some(({ Multiregion }) => Multiregion)) return [];
  return (await fromAnyRegion(api, (region) => api.call("GET /v1/jobs/regions", { region }))) ?? [];
}

/** Tries the agent's region, as `-region` may be unreachable; then `-region`, as the token may be local to it. */
async function fromAnyRegion<T>({ connection }: Api, ask: (region: string) => Promise<T>): Promise<T | undefined> {
  const answer = await ask("").catch(ignoreApiError);
  if (answer !== undefined || ["", "*"].includes(connection.region)) return answer;
  return await ask(connection.region).catch(ignoreApiError);
}
