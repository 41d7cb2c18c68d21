// Drains of nodes and regions, and the waits for their end.
import type { Allocation, RegionStatus } from "../../gen/bodies.ts";
import type { ApiClient } from "../calls/api-client.ts";
import { ignoreApiError } from "../transport/errors.ts";
import type { Settings } from "../transport/options.ts";
import { sleep } from "../transport/sleep.ts";
import { RECHECK_MS } from "./follow.ts";
import { clientFor } from "./jobs.ts";
import { isActive } from "./progress.ts";

export interface DrainProgress {
  /** `cancelled`: somebody ended the drain, or the region was lost. */
  readonly outcome: "draining" | "successful" | "cancelled";
  /** Allocations that have yet to stop. */
  readonly left: number;
  /** For people: what the drain waits for, why it was cancelled, or which jobs stay in a drained region. */
  readonly detail: string;
}

export type FinishedDrain = DrainProgress & { readonly outcome: "successful" | "cancelled" };

export interface DrainOptions extends Settings {
  /** Called whenever `detail` changes before the end. */
  readonly onProgress?: ((progress: DrainProgress) => void) | undefined;
}

export interface NodeDrainOptions extends DrainOptions {
  /** After this long, the allocations that are left are stopped. May be 0 or `Infinity`. Default: 1 hour. */
  readonly deadlineMs?: number | undefined;
  /** Leave the allocations of system jobs running. */
  readonly ignoreSystemJobs?: boolean | undefined;
}

/** A region's status has no blocking query, because it joins the reports of all regions. */
const POLL_MS = 500;
const NAMES_MAX = 10;

export async function drainNode(client: ApiClient, id: string, options: NodeDrainOptions = {}): Promise<FinishedDrain> {
  const { deadlineMs = 3_600_000, ignoreSystemJobs: IgnoreSystemJobs = false } = options;
  if (!(deadlineMs >= 0)) throw new TypeError(`deadlineMs must be a number of at least 0, got ${deadlineMs}`);
  const api = clientFor(client, options);
  // The write would call an unknown node an internal error, as Nomad does.
  await api.nodes.get(id);
  // In the API, -1 is at once, and 0 is never.
  const Deadline = deadlineMs === Infinity ? 0 : Math.round(deadlineMs * 1e6) || -1;
  await api.nodes.drain(id, { NodeID: id, DrainSpec: { Deadline, IgnoreSystemJobs } });
  return await untilDrained(watchNodeDrain(api, id), options);
}

export async function drainRegion(client: ApiClient, name: string, options: DrainOptions = {}): Promise<FinishedDrain> {
  const api = clientFor(client, options);
  await api.regions.drain(name);
  const result = await untilDrained(watchRegionDrain(api, name), options);
  return result.outcome === "successful" ? { ...result, detail: await stayingJobs(api, name) } : result;
}

/** Names the jobs that a drain leaves in the region, as far as the token may list them. Empty if there are none. */
export async function stayingJobs(api: ApiClient, region: string): Promise<string> {
  const { Jobs } = await api.regions.status(region);
  const all = await api.jobs.list({ region, namespace: "*" }).catch(ignoreApiError);
  const moving = new Set(Jobs?.map(({ Namespace, ID }) => `${Namespace}/${ID}`));
  const staying = (all ?? []).filter((it) => it.Status !== "dead" && !moving.has(`${it.Namespace}/${it.ID}`));
  return staying.length > 0 ? `These jobs have no failover and stay in the region: ${someOf(staying)}` : "";
}

export async function untilDrained(
  looks: AsyncGenerator<DrainProgress, never>,
  { onProgress }: DrainOptions,
): Promise<FinishedDrain> {
  for (let shown = ""; ; ) {
    const { outcome, left, detail } = (await looks.next()).value;
    if (outcome !== "draining") return { outcome, left, detail };
    if (detail !== shown) onProgress?.({ outcome, left, detail });
    shown = detail;
  }
}

/** A drain is marked complete when its last allocations are told to stop, which can be long before they have. */
export async function* watchNodeDrain(
  api: ApiClient,
  id: string,
): AsyncGenerator<DrainProgress & { readonly allocations: readonly Allocation[] }, never> {
  for (;;) {
    const node = await api.nodes.get.reply(id);
    const { body: allocations, index } = await api.nodes.allocations.reply(id, { namespace: "*" });
    const { DrainStrategy, LastDrain } = node.body;
    const isLeaving = (it: Allocation): boolean =>
      it.DesiredStatus !== "run" ||
      Boolean(it.DesiredTransition?.Migrate) ||
      (!!DrainStrategy && !(DrainStrategy.IgnoreSystemJobs && it.Job?.Type === "system"));
    const leaving = allocations.filter((it) => isActive(it) && isLeaving(it));
    const left = leaving.length;
    const jobs = [...new Set(leaving.map(({ JobID }) => JobID))].map((ID) => ({ ID }));
    const look = (outcome: DrainProgress["outcome"], detail = "") => ({ outcome, left, detail, allocations });
    if (!DrainStrategy && LastDrain?.Status === "canceled") yield look("cancelled", "the drain was cancelled");
    else if (left > 0) yield look("draining", `Allocations left: ${left}, of ${someOf(jobs)}`);
    else yield DrainStrategy ? look("draining", "No allocation is left") : look("successful");
    const wait = `${RECHECK_MS}ms`;
    if (left > 0) await api.nodes.allocations(id, { namespace: "*", query: { index, wait } });
    else await api.nodes.get(id, { query: { index: node.index, wait } });
  }
}

export async function* watchRegionDrain(api: ApiClient, name: string): AsyncGenerator<DrainProgress, never> {
  for (; ; await sleep(POLL_MS, api.connection.signal)) {
    const { Status, Jobs } = await api.regions.status(name, { region: name });
    const left = (Jobs ?? []).reduce((sum, { Placed }) => sum + Placed, 0);
    if (Status === "draining") yield { outcome: "draining", left, detail: awaitedBy(Jobs, left) };
    else if (Status === "drained") yield { outcome: "successful", left, detail: "" };
    else yield { outcome: "cancelled", left, detail: `region "${name}" is ${Status}` };
  }
}

function awaitedBy(jobs: RegionStatus["Jobs"], count: number): string {
  const left = (jobs ?? []).filter(({ Placed }) => Placed > 0);
  if (left.length === 0) return "Waiting for jobs that this token is not allowed to read";
  const full = left.filter((it) => it.CoveredBy && it.Blocked?.length === it.CoveredBy.length);
  const unhealthy = left.filter((it) => it.Unhealthy);
  const uncovered = left.filter((it) => !it.CoveredBy);
  return [
    `Instances left: ${count}`,
    ...(uncovered.length > 0 ? [`waiting for another region to take over ${someOf(uncovered)}`] : []),
    ...(full.length > 0 ? [`no other region has capacity for ${someOf(full)}`] : []),
    ...(unhealthy.length > 0 ? [`waiting for ${someOf(unhealthy)} to be healthy in the other regions`] : []),
  ].join("; ");
}

function someOf(jobs: readonly { readonly ID: string }[]): string {
  const names = jobs.slice(0, NAMES_MAX).map(({ ID }) => JSON.stringify(ID));
  return names.join(", ") + (jobs.length > NAMES_MAX ? ` and ${jobs.length - NAMES_MAX} more` : "");
}
