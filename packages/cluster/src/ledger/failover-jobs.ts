import { directApi, fromAnyServer } from "./direct.ts";
import type { RegionView } from "./views.ts";

/** IDs of the jobs that ask for failover. Their instances mostly move only after a report has been made. */
export async function failoverJobs(regions: readonly RegionView[]): Promise<string[]> {
  const query = { namespace: "*", meta: true, stale: true };
  const lists = regions.map((region) =>
    fromAnyServer(region, (server) => directApi(region, server).call("GET /v1/jobs", { query })),
  );
  const jobs = (await Promise.all(lists)).flatMap((list) => list ?? []);
  const asking = jobs.filter(({ Stop, Meta }) => !Stop && Meta?.steppe_failover_after !== undefined);
  return [...new Set(asking.map(({ ID }) => ID))].sort();
}
