import type { Seen } from "../../api/regions.ts";
import { quietApi } from "../../api/request.ts";
import { countBy } from "../../parts/allocation-bar.tsx";
import { readJobCounts } from "./job-counts.ts";

/** Listing every job is worth it only for a copy that is this much newer than what is known. */
const NEWER_BY_MS = 5000;

/** A copy does not answer `/v1/status/summary`, so this counts its lists. Undefined without a newer copy. */
export async function summaryFromCopy(region: string, knownMs: number, signal: AbortSignal): Promise<Seen | undefined> {
  const options = { region, namespace: "*", stale: true, signal };
  const probe = await quietApi.reply("GET /v1/nodes", { ...options, query: { per_page: 1 } });
  const atMs = Date.now() - probe.lastContactMs;
  // What seems to be from the future is from before the clock was set back.
  const isNewer = atMs >= knownMs + NEWER_BY_MS || knownMs > Date.now();
  if (probe.copied.length === 0 || !isNewer) return undefined;
  const [nodes, jobs] = await Promise.all([
    quietApi.call("GET /v1/nodes", options),
    quietApi.call("GET /v1/jobs", options),
  ]);
  const groups = jobs.flatMap(({ JobSummary }) => Object.values(JobSummary?.Summary ?? {}));
  const Allocations = { running: groups.reduce((sum, { Running }) => sum + Running, 0) };
  const summary = { Index: 0, Leader: "", Regions: [], Jobs: byStatus(jobs), Nodes: byStatus(nodes), Allocations };
  return { summary, log: undefined, jobs: await readJobCounts(summary, options), atMs, isCurrent: false };
}

function byStatus(rows: readonly { readonly Status: string }[]): Record<string, number> {
  return Object.fromEntries(countBy(rows, ({ Status }) => Status));
}
