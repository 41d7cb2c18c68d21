// Regional failover on real servers, node agents and task processes, which are counted by the operating system.
import { join } from "node:path";
import { describeResult, runChaos } from "@steppe/chaos";
import { Cluster, Controls } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import type { Json } from "../support/api.ts";
import { EXAMPLES } from "../support/chaos-command.ts";
import { mockTaskJob } from "../support/jobs.ts";

const REGIONS = ["us", "eu", "ap"];

async function runWeb(cluster: Cluster, after: string): Promise<void> {
  const Job = mockTaskJob("web", {
    count: 0,
    driver: "raw_exec",
    config: { command: "/bin/sleep", args: ["3600"] },
    group: { RestartPolicy: { Delay: 1e8 }, Update: { MinHealthyTime: 1e8 } },
    job: {
      Meta: { steppe_failover_after: after, steppe_failback_after: "1s" },
      Multiregion: { Regions: REGIONS.map((Name) => ({ Name, Count: 2 })) },
    },
  });
  expect(await cluster.region("us").request("PUT", "/v1/jobs", { Job })).toMatchObject({ status: 200 });
  await untilLive(cluster, [2, 2, 2]);
}

/** Resolves with the lowest total that was seen on the way. */
async function untilLive(cluster: Cluster, wanted: readonly number[]): Promise<number> {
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

/** With their process IDs, so a restart shows. */
async function tasksOutsideEu(cluster: Cluster) {
  return [...(await cluster.part("us/client-1").tasks()), ...(await cluster.part("ap/client-1").tasks())];
}

test("crash, takeover, failback and drain make no job version and restart no allocation (3 regions)", async () => {
  await using cluster = await Cluster.start({ regions: REGIONS, natsNodes: 0 });
  await runWeb(cluster, "1s");
  const original = await tasksOutsideEu(cluster);

  await cluster.crash("eu");
  await untilLive(cluster, [3, 0, 3]);

  await cluster.restart("eu");
  expect(await untilLive(cluster, [2, 2, 2])).toBe(6);

  await cluster.apply("drain eu");
  expect(await untilLive(cluster, [3, 0, 3])).toBe(6);

  await cluster.apply("undrain eu");
  expect(await untilLive(cluster, [2, 2, 2])).toBe(6);

  expect(cluster.faults).toEqual([]);
  expect(await tasksOutsideEu(cluster)).toEqual(original);
  for (const region of cluster.regions) {
    expect((await region.request<Json>("GET", "/v1/job/web/versions")).body.Versions).toMatchObject([{ Version: 0 }]);
  }
});

test("a crash is reported, and taken over (3 regions of 3 servers)", { tags: ["slow"] }, async () => {
  await using cluster = await Cluster.start({ regions: REGIONS, servers: 3 });
  await runWeb(cluster, "5s");
  const original = await tasksOutsideEu(cluster);

  const { lines } = await new Controls(cluster).perform({ kind: "crash", target: "eu" });
  await untilLive(cluster, [3, 0, 3]);

  expect(lines).toContain("The tasks of 2 allocations in eu stopped.");
  expect(lines).toContain('Job "web" has failover enabled, so allocations may move after this report.');
  expect(await tasksOutsideEu(cluster)).toEqual(expect.arrayContaining(original));
  await expect(cluster.apply("drain eu")).rejects.toThrow("cannot drain eu: none of its servers can accept writes");
});

test("the example of failover, failback and a drain passes", { tags: ["slow"] }, async () => {
  await using cluster = await Cluster.start({ regions: REGIONS });
  const result = await runChaos(cluster, join(EXAMPLES, "failover.hcl"));
  expect(result.verdict, describeResult(result)).toBe("passed");
});
