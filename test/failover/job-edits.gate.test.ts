// Ordinary edits of a job with failover, on real servers, node agents and task processes.
import { eventually } from "@steppe/runtime/internal";
import { describe, expect, test } from "vitest";
import type { Json } from "../support/api.ts";
import {
  api,
  cluster,
  deploy,
  placedIds,
  REGIONS,
  register,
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

async function failDeployment(region: string): Promise<void> {
  await api(region, "PUT", `deployment/fail/${(await api(region, "GET", "job/web/deployment")).ID}`);
}

describe("three regions", () => {
  shareThreeRegions();

  test("a renamed group that crashes replaces one instance, and a lost region is covered with the old group", async () => {
    const web = { maxParallel: 1, update: { MaxParallel: 1 } };
    await deploy(web);
    const before = await placedIds("eu");
    await register("us", { ...web, group: "api", version: "bad" });
    await untilRestarts("us", 1);
    expect([await versions("us"), await placedIds("eu"), await versions("ap")]).toEqual(["01", before, "00"]);

    await cluster.crash("ap");
    // us does not keep its share healthy, so eu takes that too.
    await untilLive({ eu: 4 });
    expect(await versions("eu")).toBe("0000");
    await eventually(async () =>
      expect((await api("eu", "GET", "job/web/regions")).Regions).toMatchObject([
        { Reason: "unhealthy" },
        { Reason: "", Healthy: 4 },
        { Reason: "unreachable" },
      ]),
    );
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

  test("after a rejected canary, a lost region gets its count back, and the status says what runs", async () => {
    const web = { maxParallel: 1, counts: { us: 1, eu: 1, ap: 1 }, update: { Canary: 1, MinHealthyTime: 5e8 } };
    const regions = async () => (await api("us", "GET", "job/web/regions")).Regions;
    await deploy(web);
    await register("us", { ...web, version: "2" });
    await eventually(async () => expect((await regions())[0].Remedy).toContain("steppe deployment promote"));
    await failDeployment("us");
    for (const name of REGIONS) await untilDeployment(name, 1, "failed");
    await untilLive({ us: 1 });

    await cluster.crash("eu");
    await untilLive({ us: 2, ap: 1 });
    await cluster.restart("eu");
    await untilLive({ us: 1, eu: 1, ap: 1 });
    const region = {
      Job: { Version: 1, RunningVersions: [0], StartVersions: [0] },
      TakenOver: 0,
      Remedy: expect.stringContaining("version 1 has failed, and new allocations run version 0"),
    };
    expect(await regions()).toMatchObject([region, region, region]);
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

  test("a crashed region that is removed before its failover delay ends is covered", async () => {
    await deploy({ meta: { steppe_failover_after: "1h" } });
    await cluster.crash("eu");
    await eventually(() => api("us", "DELETE", "operator/region/eu"));
    await untilLive({ us: 3, ap: 3 });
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
