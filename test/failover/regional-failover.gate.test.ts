// Regional failover on real servers, node agents and task processes, which are counted by the operating system.
import { Cluster } from "@steppe/cluster";
import { expect, test } from "vitest";
import type { Json } from "../support/api.ts";
import { REGIONS, runWeb, tasksOutsideEu, untilLive } from "./regional-failover.ts";

test("crash, takeover, failback and drain make no job version and restart no allocation (3 regions)", async () => {
  await using cluster = await Cluster.start({ regions: REGIONS, natsNodes: 0 });
  await runWeb(cluster);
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
