// Further edits of a job with failover, and local commands, on real servers, node agents and task processes.
import { eventually } from "@steppe/runtime/internal";
import { describe, expect, test } from "vitest";
import type { Json } from "../support/api.ts";
import {
  api,
  cluster,
  deploy,
  failDeployment,
  REGIONS,
  register,
  scaleEu,
  shareThreeRegions,
  start,
  untilDeployment,
  untilLive,
  untilRestarts,
  versions,
  wipe,
} from "./failover-cluster.ts";

const stableVersions = async (region: string) =>
  (await api(region, "GET", "job/web/versions")).Versions.flatMap((it: Json) => (it.Stable ? it.Version : []));

describe("three regions", () => {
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

  test("neither scaling nor unblocking a standby makes a failed version stable", async () => {
    const web = { maxParallel: 1, meta: { steppe_failover_standby: "us" } };
    await deploy(web);
    await register("us", { ...web, version: "bad" });
    await untilDeployment("us", 1, "blocked");
    await untilDeployment("eu", 1, "running");
    await failDeployment("eu");
    await untilDeployment("ap", 1, "failed");

    await api("us", "PUT", `deployment/unblock/${(await api("us", "GET", "job/web/deployment")).ID}`, {
      DeploymentID: (await api("us", "GET", "job/web/deployment")).ID,
    });
    await api("ap", "PUT", "job/web/scale", { Target: { Group: "group" }, Count: 3 });
    await untilDeployment("ap", 2, "failed");
    await untilLive({ ap: 3 });
    expect(await versions("ap")).toBe("000");
    for (const name of REGIONS) expect(await stableVersions(name), name).toEqual([0]);
  });

  test("after a second loss that an operator confirms, the survivor runs everything", async () => {
    await deploy();
    await cluster.crash("eu");
    await untilLive({ us: 3, ap: 3 });
    await cluster.crash("ap");
    await eventually(() => api("us", "PUT", "operator/region/ap/fail"));
    await untilLive({ us: 6 });
  });

  test("a rollback of an update that drops a lost region goes on covering it", async () => {
    const update = { AutoRevert: true };
    await deploy({ update });
    await cluster.crash("eu");
    await untilLive({ us: 3, ap: 3 });
    await register("us", { version: "bad", group: "api", counts: { us: 3, ap: 3 }, update });
    for (const name of ["us", "ap"]) await untilDeployment(name, 1, "running");
    await failDeployment("us");
    for (const name of ["us", "ap"]) await untilDeployment(name, 2, "successful");
    await eventually(async () =>
      expect(await api("us", "GET", "job/web/regions")).toMatchObject({ Healthy: 6, Total: 6 }),
    );
    await untilLive({ us: 3, ap: 3 });
  });

  test("an update that adds a first region, and is too large for any node, keeps the total and is degraded", async () => {
    await deploy({ counts: { us: 2, eu: 2 } });
    await register("us", { maxParallel: 1, counts: { ap: 2, us: 1, eu: 1 }, memoryMb: 1_000_000 });
    const waiting = { Job: { Unplaceable: true }, Remedy: expect.stringContaining("fits no node") };
    const status = { Status: "degraded", Healthy: 4, Regions: [{ Reason: "no-capacity" }, waiting, waiting] };
    await eventually(async () => expect(await api("us", "GET", "job/web/regions")).toMatchObject(status));
    await untilLive({ us: 2, eu: 2, ap: 0 });
  });

  test("a drain during a turn holds the rollout, also after the drained region is lost", async () => {
    await deploy({ maxParallel: 1 });
    await register("us", { maxParallel: 1, version: "bad" });
    await untilRestarts("us", 1);
    await api("us", "PUT", "operator/region/us/drain");
    await untilDeployment("eu", 1, "pending", 'region "us" was drained during its turn');
    await cluster.crash("us");
    for (const name of ["eu", "ap"]) await untilDeployment(name, 1, "pending", 'region "us" was lost during its turn');
    expect([await versions("eu"), await versions("ap")]).toEqual(["000", "000"]);
    await cluster.restart("us");
    await api("us", "PUT", "operator/region/us/undrain");
  });

  test("a removed region's count stays the one that it was scaled to", async () => {
    await deploy({ meta: { steppe_failover_after: "1h" } });
    await scaleEu(4);
    await untilDeployment("eu", 1, "successful");
    await cluster.crash("eu");
    await eventually(() => api("us", "DELETE", "operator/region/eu"));

    await eventually(async () =>
      expect(await api("us", "GET", "job/web/regions")).toMatchObject({ Healthy: 8, Total: 8 }),
    );
    await untilLive({ us: 4, ap: 4 });
  });
});

test("status names a rollback, and a wiped region then gets the last good version", async () => {
  await start();
  await using _ = cluster;
  const update = { AutoRevert: true };
  await deploy({ update });
  await register("us", { version: "bad", update });
  for (const name of REGIONS) await untilDeployment(name, 1, "running");
  await failDeployment("us");
  for (const name of REGIONS) await untilDeployment(name, 2, "successful");
  const Regions = REGIONS.map(() => ({ Differences: ["was rolled back after a failed deployment"] }));
  await eventually(async () => expect(await api("us", "GET", "job/web/regions")).toMatchObject({ Regions }));

  await wipe("ap");
  await untilDeployment("ap", 0, "successful");
  expect((await api("ap", "GET", "job/web")).TaskGroups[0].Tasks[0].Env.VERSION).toBe("1");
  await untilLive({ us: 2, eu: 2, ap: 2 });
});
