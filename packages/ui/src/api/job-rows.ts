// The job list. The API lists a multiregion job once for each region, and here it becomes one row.
import type { JobRegions, JobStatusesJob, QueryOf } from "@steppe/api-client";
import { readMultiregionJobs } from "./multiregion-jobs.ts";
import { read } from "./read.ts";

const PER_PAGE = 25;

export interface JobRow {
  readonly key: string;
  /** Where `status` is from. */
  readonly region: string;
  readonly status: JobStatusesJob;
  /** Undefined for a job of one region. */
  readonly overall: JobRegions | undefined;
}

interface JobRows {
  readonly rows: readonly JobRow[];
  readonly nextToken: string;
  readonly missing: readonly string[];
}

type Query = QueryOf<"GET /v1/jobs/statuses">;

/** Reads as many of the API's pages as it takes to fill one. `earlier`: the keys of the rows on the pages before. */
export async function readJobRows(
  region: string,
  query: Query,
  earlier: ReadonlySet<string>,
  signal: AbortSignal,
): Promise<JobRows> {
  const readPage = (more: Query) =>
    read("GET /v1/jobs/statuses", { region, namespace: "*", query: { ...query, per_page: PER_PAGE, ...more }, signal });
  let [page, multiregionJobOf] = await Promise.all([readPage({}), readMultiregionJobs(signal)]);
  const rows = new Map<string, JobRow>();
  for (;;) {
    for (const status of page.body) {
      const { Region: from = region, Namespace: namespace, ID: id } = status;
      const overall = multiregionJobOf({ region: from, namespace, id });
      const key = `${overall ? "*" : from} ${namespace} ${id}`;
      const isNewer = status.SubmitTime > (rows.get(key)?.status.SubmitTime ?? -1);
      if (isNewer && !earlier.has(key)) rows.set(key, { key, region: from, status, overall });
    }
    const { nextToken, missing } = page;
    if (rows.size >= PER_PAGE || nextToken === "") return { rows: [...rows.values()], nextToken, missing };
    page = await readPage({ next_token: nextToken });
  }
}
