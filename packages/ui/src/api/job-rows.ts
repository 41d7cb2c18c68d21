// The job list. The API lists a multiregion job once for each region, and here it becomes one row.
import { ignoreApiError, type JobRegions, type JobStatus, type Query } from "@steppe/api-client";
import { namesOf } from "../multiregion.ts";
import { read } from "./read.ts";
import { quietApi } from "./request.ts";

const PER_PAGE = 25;

export interface JobRow {
  readonly key: string;
  /** Where `status` is from. */
  readonly region: string;
  readonly status: JobStatus;
  /** Undefined for a job of one region. */
  readonly overall: JobRegions | undefined;
}

interface JobRows {
  readonly rows: readonly JobRow[];
  readonly nextToken: string;
  readonly missing: readonly string[];
}

/** Reads as many of the API's pages as it takes to fill one. `earlier`: the keys of the rows on the pages before. */
export async function readJobRows(
  region: string,
  query: Query,
  earlier: ReadonlySet<string>,
  signal: AbortSignal,
): Promise<JobRows> {
  const readPage = (more: Query) =>
    read("GET /v1/jobs/statuses", { region, namespace: "*", query: { ...query, per_page: PER_PAGE, ...more }, signal });
  let [page, multiregion = []] = await Promise.all([
    readPage({}),
    quietApi.call("GET /v1/jobs/regions", { namespace: "*", signal }).catch(ignoreApiError),
  ]);
  const byName = new Map(multiregion.map((it) => [`${it.Namespace} ${it.ID}`, it]));
  const rows = new Map<string, JobRow>();
  for (;;) {
    for (const status of page.body) {
      const [name, from] = [`${status.Namespace} ${status.ID}`, status.Region ?? region];
      // A region that the job does not name may have another job of the same ID.
      const overall = namesOf(byName.get(name)?.Regions ?? []).includes(from) ? byName.get(name) : undefined;
      const key = `${overall ? "*" : from} ${name}`;
      const isNewer = status.SubmitTime > (rows.get(key)?.status.SubmitTime ?? -1);
      if (isNewer && !earlier.has(key)) rows.set(key, { key, region: from, status, overall });
    }
    const { nextToken, missing } = page;
    if (rows.size >= PER_PAGE || nextToken === "") return { rows: [...rows.values()], nextToken, missing };
    page = await readPage({ next_token: nextToken });
  }
}
