// The one loop that follows a change of a job, for the client, the CLI and `cluster.run`.
//
// 1. A change in one region is judged by that region's objects. One in all regions is judged by the job's status in all
//    regions, and by a region's objects only where the status says too little.
// 2. Between two looks, a blocking query waits for whatever must change next, and at most `recheckMs`.
// 3. A region is diagnosed when it is a cause, and whenever it has stood still for a while.
import type { JobRegion, JobRegions } from "../../gen/bodies.ts";
import type { ApiClient } from "../calls/api-client.ts";
import { diagnose } from "../explain/diagnose.ts";
import { ApiError, ignoreApiError, ignoreStatus } from "../transport/errors.ts";
import { sleep } from "../transport/sleep.ts";
import {
  allocationProgress,
  awaitsScheduler,
  hasEnded,
  hasPlaced,
  isPromotable,
  progress,
  type RegionalJobState,
  type RegionProgress,
  regionalProgress,
  rolloutProgress,
  runsAllocations,
} from "./progress.ts";
import { SUCCEEDED, type Verdict, verdict } from "./verdict.ts";

export const RECHECK_MS = 2_000;
/** A rollout pauses for 15 s before it skips an unreachable region, and for as long when a region returns. */
export const STANDSTILL_MS = 30_000;

/** A version of a job in its origin, which is the region that the client asks. */
export interface Change {
  readonly id: string;
  readonly jobModifyIndex: number;
  /** The origin's name, if the change goes to all regions of a multiregion job. */
  readonly globalFrom?: string | undefined;
  /** A global stop, which is no registration and so has no rollout. */
  readonly isStop?: boolean;
}

export interface Pace {
  readonly recheckMs?: number;
  /** After this long with no region in its turn, the change is `incomplete`. */
  readonly standstillMs?: number;
}

interface Sighting {
  /** In the job's order. */
  readonly regions: readonly RegionProgress[];
  /** Those that have to succeed: all, or a singleton's holder. */
  readonly awaited: readonly RegionProgress[];
  /** For a change in all regions. */
  readonly status?: JobRegions;
  /** Undefined if the region cannot be read. Its allocations may be left out unless `isWhole`. */
  stateIn(region: string, isWhole?: boolean): Promise<RegionalJobState | undefined>;
}

export type Look = Sighting & Verdict;

/** Yields at once, and then at each change. Never ends, because an `incomplete` change goes on. */
export async function* follow(client: ApiClient, change: Change, pace: Pace = {}): AsyncGenerator<Look, never> {
  const { recheckMs = RECHECK_MS, standstillMs = STANDSTILL_MS } = pace;
  const api = client.with({ stale: false });
  const sightings = (change.globalFrom === undefined ? inOneRegion : inAllRegions)(api, change, recheckMs);
  const known = new Map<string, RegionProgress & { readonly at: number }>();
  let turnAt = performance.now();
  for (;;) {
    const seen = (await sightings.next()).value;
    const now = performance.now();
    const { outcome, causes } = verdict(seen.regions, seen.awaited, now - turnAt >= standstillMs);
    const isHandingOver = seen.status?.Singleton?.Status === "stopping";
    if (outcome === "deploying" || outcome === "promotable" || isHandingOver) turnAt = now;
    const explain = async (it: RegionProgress): Promise<RegionProgress> => {
      const before = known.get(it.region);
      const isSame = before?.state === it.state && before.detail === it.detail;
      if (isSame && now - before.at < RECHECK_MS) return { ...it, reasons: before.reasons };
      const needsReasons = (isSame || causes.includes(it)) && EXPLAINED.includes(it.state);
      const state = needsReasons ? await seen.stateIn(it.region, true) : undefined;
      const found = state ? await diagnose(api.with({ region: it.region }), state, state.deployment?.JobVersion) : [];
      // Nomad forgets a check's answer when the allocation stops.
      const reasons = found.map(
        (now) =>
          (!now.check && before?.reasons.find((old) => old.check && old.allocation?.ID === now.allocation?.ID)) || now,
      );
      known.set(it.region, { ...it, reasons, at: now });
      return { ...it, reasons };
    };
    const regions = await Promise.all(seen.regions.map(explain));
    const among = (some: readonly RegionProgress[]): RegionProgress[] =>
      regions.filter(({ region }) => some.some((it) => it.region === region));
    yield { ...seen, outcome, regions, causes: among(causes), awaited: among(seen.awaited) };
  }
}

const EXPLAINED: readonly RegionProgress["state"][] = ["initializing", "running", "starting", "unplaced", "failed"];

interface Read extends RegionalJobState {
  readonly jobModifyIndex: number;
  /** What must change next, and its index. */
  readonly next: readonly ["evaluations" | "deployments" | "allocations", number];
}

/** Each object is read before those that it leads to, so that no consequence is missing. */
async function readRegion(api: ApiClient, id: string, index: number, isWhole = false): Promise<Read> {
  const evaluations = await api.jobs.evaluations.reply(id);
  let deployments = await api.jobs.deployments.reply(id);
  const job = await api.jobs.get(id);
  // A later version may be the rollback of a deployment that has failed since it was read.
  if (job.JobModifyIndex > index) deployments = await api.jobs.deployments.reply(id);
  // For an unchanged job, Nomad responds with its `ModifyIndex`, which is higher once the job has become stable.
  const jobModifyIndex = Math.min(index, job.JobModifyIndex);
  const deployment = deployments.body
    .toSorted((a, b) => b.CreateIndex - a.CreateIndex)
    .find((it) => it.JobSpecModifyIndex === jobModifyIndex);
  // A large job has many allocations.
  const allocations = isWhole || !hasPlaced(deployment) ? await api.jobs.allocations.reply(id) : undefined;
  const next: Read["next"] = evaluations.body.some(awaitsScheduler)
    ? ["evaluations", evaluations.index]
    : allocations && (!deployment || hasEnded(deployment))
      ? ["allocations", allocations.index]
      : ["deployments", deployments.index];
  return { job, jobModifyIndex, deployment, evaluations: evaluations.body, allocations: allocations?.body ?? [], next };
}

async function* inOneRegion(api: ApiClient, change: Change, recheckMs: number): AsyncGenerator<Sighting, never> {
  const { id } = change;
  for (let index = change.jobModifyIndex; ; ) {
    const state = await readRegion(api, id, index).catch(ignoreStatus(404));
    if (state === undefined) throw purged(id);
    index = state.jobModifyIndex;
    const regions = [regionalProgress(state, index)];
    const stateIn: Sighting["stateIn"] = async (_, isWhole) =>
      isWhole && hasPlaced(state.deployment) ? await readRegion(api, id, index, true).catch(ignoreApiError) : state;
    yield { regions, awaited: regions, stateIn };
    const [list, after] = state.next;
    // An index of 0 would not block.
    await api.jobs[list](id, { query: { index: Math.max(after, 1), wait: `${recheckMs}ms` } });
  }
}

async function* inAllRegions(api: ApiClient, change: Change, recheckMs: number): AsyncGenerator<Sighting, never> {
  const { id, globalFrom, isStop = false } = change;
  const statuses = watchRegions(api, id, recheckMs);
  for (;;) {
    const status = (await statuses.next()).value;
    const rowOf = (region: string | undefined): JobRegion | undefined =>
      status.Regions?.find((it) => it.Region === region);
    const stateIn: Sighting["stateIn"] = async (region, isWhole) => {
      const { Contact, Job, Rollout } = rowOf(region) ?? {};
      const index = (region === globalFrom ? change.jobModifyIndex : !isStop && Rollout?.JobModifyIndex) || Infinity;
      if (Contact !== "reachable" || !Job) return undefined;
      return await readRegion(api.with({ region }), id, index, isWhole).catch(ignoreApiError);
    };
    const lease = status.Status === "stopped" || isStop ? undefined : status.Singleton;
    const holder = lease?.Status === "held" ? lease.Holder : undefined;
    const inRow = async (row: JobRegion): Promise<RegionProgress[]> => {
      const it = rolloutProgress(row, isStop);
      if (row.Region === globalFrom && (!it || isSuperseded(row, change))) return [progress(row.Region, "superseded")];
      if (it === undefined) return [];
      const mayBePromotable = it.state === "running" && row.Job?.DeploymentDescription.includes("manual promotion");
      if (mayBePromotable) {
        const deployment = (await stateIn(it.region))?.deployment;
        return [deployment && isPromotable(deployment) ? progress(it.region, "promotable") : it];
      }
      // A singleton's deployment may have ended, with nothing to place, before its region got the lease.
      const isStarting = it.region === holder && SUCCEEDED.includes(it.state) && row.Healthy < row.Wanted;
      // A periodic job wants nothing, and a token that may submit one need not read it everywhere.
      const needsLook =
        isStarting || (it.state === "none" && row.Job && (row.Wanted > 0 || row.Job.Status === "stopped"));
      if (!needsLook) return [it];
      const state = await stateIn(it.region, true);
      const found = state ? allocationProgress(state) : progress(it.region, "unreadable");
      const isUnproved = isStarting && found.state === "none" && state && runsAllocations(state.job);
      return [isUnproved ? progress(it.region, "starting", `${row.Healthy}/${row.Wanted} healthy`) : found];
    };
    let regions = (await Promise.all((status.Regions ?? []).map(inRow))).flat();
    const origin = rowOf(globalFrom);
    if (origin === undefined) regions.push(progress(globalFrom ?? "", "superseded"));
    if (lease && holder === undefined && regions.every(({ state }) => SUCCEEDED.includes(state) || state === "blocked"))
      regions = regions.map((it) => progress(it.region, "no-lease", lease.Reason));
    // Unless the origin confirms it, the registration that the holder reports on may be another one.
    const isConfirmed = origin?.Contact === "reachable" && (origin.Rollout?.Status ?? "undelivered") !== "undelivered";
    const awaited = regions.filter(({ region }) => region === holder && isConfirmed);
    yield { regions, awaited: awaited.length > 0 ? awaited : regions, status, stateIn };
  }
}

function isSuperseded({ Contact, Rollout }: JobRegion, { jobModifyIndex }: Change): boolean {
  return Contact === "reachable" && (Rollout?.JobModifyIndex ?? 0) > jobModifyIndex;
}

/**
 * Yields a multiregion job's status at each change, and at the latest after `recheckMs`. While the agent's region cannot
 * respond, as during an election, all regions count as unreadable.
 */
export async function* watchRegions(
  api: ApiClient,
  id: string,
  recheckMs: number = RECHECK_MS,
): AsyncGenerator<JobRegions, never> {
  let latest: JobRegions | undefined;
  for (let index = 0; ; ) {
    try {
      // The agent's own region, because the one that the client names may be lost.
      const options = { region: "", stale: false, query: { index, wait: `${recheckMs}ms` } };
      ({ body: latest, index } = await api.jobs.regions.reply(id, options));
    } catch (error) {
      if (latest === undefined || !(error instanceof ApiError)) throw error;
      if (error.status < 500) throw error.status === 404 ? purged(id) : error;
      const unreadable = { Contact: "unreadable", ContactDescription: error.message } as const;
      latest = { ...latest, Regions: (latest.Regions ?? []).map((it) => ({ ...it, ...unreadable })) };
      index = 0;
      await sleep(recheckMs, api.connection.signal);
    }
    yield latest;
  }
}

function purged(id: string): ApiError {
  return new ApiError(404, `job "${id}" was purged`);
}
