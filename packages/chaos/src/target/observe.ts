// What a run observes of a region: its leader and its allocations.
import { setTimeout as sleep } from "node:timers/promises";
import { isOfJob } from "../schema/job.ts";
import type { RegionSample, RegionTimeline } from "../schema/result.ts";
import { callServer, onAnyServer, readRegion } from "./api.ts";
import type { ChaosTarget } from "./target.ts";

const POLL_MS = 500;
/** Listing thousands of allocations twice a second would slow the recovery that is being watched. */
const PAUSE_PER_ALLOCATION_MS = 1;

/** Keeps adding samples to the returned timeline until the signal aborts. */
export function watchRegion(target: ChaosTarget, name: string, signal: AbortSignal, now: () => number): RegionTimeline {
  const samples: RegionSample[] = [];
  const watch = async (): Promise<void> => {
    while (!signal.aborted) {
      const atMs = now();
      const [leader, allocations] = await Promise.all([leaderOf(target, name), countRunning(target, name)]);
      const last = samples.at(-1);
      const hasChanged = leader !== last?.leader || allocations !== last.allocations;
      if (hasChanged && !signal.aborted) samples.push({ atMs, leader, allocations });
      const pauseMs = allocations === "unknown" ? 0 : allocations * PAUSE_PER_ALLOCATION_MS;
      await sleep(Math.max(POLL_MS, pauseMs), undefined, { ref: false });
    }
  };
  void watch();
  return { name, samples };
}

/** As the region's servers see it: they learn of a dead node only when it misses its heartbeat. */
export async function countRunning(target: ChaosTarget, region: string, job?: string): Promise<number | "unknown"> {
  const query = { namespace: "*", task_states: false, filter: 'ClientStatus == "running"' };
  const read = (stale?: true) => readRegion(target, region, "GET /v1/allocations", { query: { ...query, stale } });
  // A server that is cut off from the log has an old count, so a stale read is only the fallback.
  const running = await read()
    .catch(() => read(true))
    .catch(() => undefined);
  return running?.filter(({ JobID }) => job === undefined || isOfJob(JobID, job)).length ?? "unknown";
}

async function leaderOf(target: ChaosTarget, region: string): Promise<string> {
  let fallback = "unknown";
  return await onAnyServer(target, region, async (server) => {
    const address = await callServer(target, server, "GET /v1/status/leader");
    fallback = "none";
    if (address === "") throw new Error("another server may know a leader");
    return target.parts.find(({ rpc }) => rpc === address)?.id ?? address;
  }).catch(() => fallback);
}

/**
 * Counts allocations as the operating system or Docker sees them. Servers keep listing those of a crashed node, and
 * list nothing while they are down, although the tasks still run.
 */
export class LiveAllocations {
  readonly #target: ChaosTarget;
  /** By allocation ID. Only servers know an allocation's job, so it is kept for when they are down. */
  readonly #jobs = new Map<string, string>();

  constructor(target: ChaosTarget) {
    this.#target = target;
  }

  /** Counts those with a running task. Rejects if the job of one is unknown, because the count could be wrong. */
  async count(region: string, job: string | undefined): Promise<number> {
    const ids = await this.#target.liveAllocations(region);
    if (job === undefined) return ids.length;
    if (ids.some((id) => !this.#jobs.has(id))) await this.learnJobs(region);
    return ids.filter((id) => isOfJob(this.#jobOf(id, region), job)).length;
  }

  async learnJobs(region: string): Promise<void> {
    const query = { namespace: "*", task_states: false, stale: true };
    const listed = await readRegion(this.#target, region, "GET /v1/allocations", { query }).catch(() => []);
    for (const { ID, JobID } of listed) this.#jobs.set(ID, JobID);
  }

  #jobOf(id: string, region: string): string {
    const job = this.#jobs.get(id);
    if (job === undefined)
      throw new Error(`cannot find the job of allocation ${id.slice(0, 8)}: no server in ${region} lists it`);
    return job;
  }
}
