// A job with failover in three regions, and its tasks as the operating system counts them.
import type { Cluster } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { expect } from "vitest";
import { mockTaskJob } from "../support/jobs.ts";

export const REGIONS = ["us", "eu", "ap"];

export async function runWeb(cluster: Cluster): Promise<void> {
  const Job = mockTaskJob("web", {
    count: 0,
    driver: "raw_exec",
    config: { command: "/bin/sleep", args: ["3600"] },
    group: { RestartPolicy: { Delay: 1e8 }, Update: { MinHealthyTime: 1e8 } },
    job: {
      Meta: { steppe_failover_after: "5s", steppe_failback_after: "1s" },
      Multiregion: { Regions: REGIONS.map((Name) => ({ Name, Count: 2 })) },
    },
  });
  expect(await cluster.region("us").request("PUT", "/v1/jobs", { Job })).toMatchObject({ status: 200 });
  await untilLive(cluster, [2, 2, 2]);
}

/** Waits for the wanted task counts. Resolves with the lowest total that was seen meanwhile. */
export async function untilLive(cluster: Cluster, wanted: readonly number[]): Promise<number> {
  const countIn = async (at: number) => (await cluster.liveAllocations(REGIONS[at] ?? "")).length;
  const live = await Promise.all(wanted.map((_, at) => countIn(at)));
  // Regions that shrink are counted first: the other way round, an instance that moves in between would be missed.
  const growth = wanted.map((count, at) => ({ at, by: count - (live[at] ?? 0) })).sort((a, b) => a.by - b.by);
  let fewest = Infinity;
  const count = async () => {
    for (const { at } of growth) live[at] = await countIn(at);
    fewest = Math.min(
      fewest,
      live.reduce((sum, it) => sum + it),
    );
    return live;
  };
  await eventually(async () => expect(await count()).toEqual(wanted));
  return fewest;
}

/** The result includes process IDs, so that a comparison detects a restart. */
export async function tasksOutsideEu(cluster: Cluster) {
  return [...(await cluster.process("us/client-1").tasks()), ...(await cluster.process("ap/client-1").tasks())];
}
