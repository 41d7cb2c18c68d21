// Local commands that the other regions have to remember, on real servers, node agents and task processes.
import { eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import {
  api,
  cluster,
  deploy,
  register,
  shareThreeRegions,
  untilDeployment,
  untilLive,
  untilRestarts,
  versions,
} from "./failover-cluster.ts";

shareThreeRegions();

test("a purge during a region's turn holds the rollout, also after the next region has restarted", async () => {
  await deploy({ maxParallel: 1 });
  await register("us", { maxParallel: 1, version: "bad" });
  await untilRestarts("us", 1);
  await cluster.crash("eu");
  await api("us", "DELETE", "job/web?purge=true");
  await cluster.restart("eu");

  for (const name of ["eu", "ap"]) await untilDeployment(name, 1, "pending", 'region "us" has stopped it');
  for (const name of ["eu", "ap"]) expect(await versions(name)).not.toContain("1");
});

test("a removed region's count stays the one that it was scaled to", async () => {
  await deploy({ meta: { steppe_failover_after: "1h" } });
  await api("eu", "PUT", "job/web/scale", { Target: { Group: "group" }, Count: 4 });
  await untilDeployment("eu", 1, "successful");
  await cluster.crash("eu");
  await eventually(() => api("us", "DELETE", "operator/region/eu"));

  await eventually(async () =>
    expect(await api("us", "GET", "job/web/regions")).toMatchObject({ Healthy: 8, Total: 8 }),
  );
  await untilLive({ us: 4, ap: 4 });
});
