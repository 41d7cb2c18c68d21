// How long `cluster.reset()` takes, as a share of the cluster's start.
import type { JobInput } from "@steppe/api-client";
import { type BaseCluster, Cluster, ContainerCluster } from "@steppe/cluster";
import { buildImages, findEngine } from "../../test/docker/engine.ts";
import { ROUNDS, rounds } from "./live/rounds.ts";
import type { Cell, Scenario } from "./scenario.ts";

const SHARE_MAX = 0.2;

const KINDS: Readonly<Record<string, () => Promise<BaseCluster>>> = {
  "processes, three regions": () => Cluster.start(),
  "processes, one region without NATS": () => Cluster.start({ regions: ["us"], natsNodes: 0 }),
  "docker, three regions": () => ContainerCluster.start(),
};

export const reset: Scenario = {
  name: "reset",
  summary: "resetting a cluster of the library, beside starting one (the last row needs Docker)",
  async run() {
    const rows: Cell[][] = [];
    let hasFailed = false;
    for (const [name, start] of Object.entries(KINDS)) {
      if (!name.includes(process.env.BENCH_CASE ?? "")) continue;
      if (name.startsWith("docker")) {
        process.env.DOCKER_HOST = findEngine();
        buildImages();
      }
      // The first start builds the bundle, and fills the compile cache.
      await (await start()).closeWithoutLogs();
      const { startMs, firstMs, cutMs, crashMs, share } = await rounds(ROUNDS, () => oneLife(start));
      rows.push([name, startMs, firstMs, share, cutMs, crashMs]);
      hasFailed ||= share.median > SHARE_MAX;
    }
    const columns = [
      "cluster",
      "start, ms",
      "reset, ms",
      "reset / start",
      "with a cut region, ms",
      "with a crashed region, ms",
    ];
    return [{ title: "Resetting a cluster", columns, rows, hasFailed }];
  },
};

async function oneLife(start: () => Promise<BaseCluster>) {
  const begun = performance.now();
  const cluster = await start();
  const startMs = performance.now() - begun;
  const last = cluster.regions.at(-1)?.name;
  const resetAfter = async (fault?: () => Promise<unknown>): Promise<number> => {
    await useLikeATest(cluster);
    await fault?.();
    const from = performance.now();
    await cluster.reset();
    return performance.now() - from;
  };
  try {
    const firstMs = await resetAfter();
    const cutMs = await resetAfter(() => cluster.cut(last));
    const crashMs = await resetAfter(() => cluster.crash(last));
    return { startMs, firstMs, cutMs, crashMs, share: firstMs / startMs };
  } finally {
    await cluster.closeWithoutLogs();
  }
}

/** A service with two tasks in every region, and a variable in each. */
async function useLikeATest(cluster: BaseCluster): Promise<void> {
  const task = { Name: "web", Driver: "raw_exec", Config: { command: "/bin/sleep", args: ["3600"] } };
  const group = {
    Name: "web",
    Count: 2,
    Update: { MinHealthyTime: 1e9 },
    Services: [{ Name: "web", Provider: "nomad" }],
    Tasks: [task],
  };
  const Regions = cluster.regions.map(({ name }) => ({ Name: name }));
  await cluster.run({ ID: "web", Multiregion: { Regions }, TaskGroups: [group] } as JobInput);
  for (const { api } of cluster.regions) await api.call("PUT /v1/var/{id}", { id: "web", body: { Items: { a: "1" } } });
}
