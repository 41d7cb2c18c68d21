import { ignoreApiError, type JobRegions } from "@steppe/api-client";
import type { JobName } from "../address.ts";
import { namesOf } from "../multiregion.ts";
import { quietApi } from "./request.ts";

/** Finds the multiregion job of which a region's job is a part. */
export type MultiregionLookup = (name: JobName) => JobRegions | undefined;

/** If they cannot be read, each region's job stands for itself. */
export async function readMultiregionJobs(signal: AbortSignal): Promise<MultiregionLookup> {
  const jobs = await quietApi.call("GET /v1/jobs/regions", { namespace: "*", signal }).catch(ignoreApiError);
  const byName = new Map(jobs?.map((it) => [`${it.Namespace} ${it.ID}`, it]));
  return ({ region, namespace, id }) => {
    const job = byName.get(`${namespace} ${id}`);
    // A region that the job does not name may have another job of the same ID.
    return job && namesOf(job.Regions).includes(region) ? job : undefined;
  };
}
