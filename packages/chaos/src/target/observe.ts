// What a run observes of a region: its leader and its allocations.
import { setTimeout as sleep } from "node:timers/promises";
import { callServer, onAnyServer, readRegion } from "@steppe/cluster/jobs";
import { isOfJob } from "../schema/job.ts";
import type { RegionSample, RegionTimeline } from "../schema/result.ts";
import type { ChaosTarget } from "./target.ts";

/** Listing thousands of allocations twice a second would slow the recovery that is being watched. */
const PAUSE_PER_ALLOCATION_MS = 1;

/** Keeps adding samples to the returned timeline until the signal aborts. */
export function watchRegion(
  target: ChaosTarget,
  name: string,
  signal: AbortSignal,
  now: () => number,
  pollMs: number,
): RegionTimeline {
  const samples: RegionSample[] = [];
  const watch = async (): Promise<void> => {
    while (!signal.aborted) {
      const atMs = now();
      const [leader, allocations] = await Promise.all([leaderOf(target, name), countRunning(target, name)]);
      const last = samples.at(-1);
      const hasChanged = leader !== last?.leader || allocations !== last.allocations;
      if (hasChanged && !signal.aborted) samples.push({ atMs, leader, allocations });
      const pauseMs = allocations === "unknown" ? 0 : allocations * PAUSE_PER_ALLOCATION_MS;
      await sleep(Math.max(pollMs, pauseMs), undefined, { ref: false });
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
