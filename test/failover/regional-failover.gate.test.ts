// Regional failover, also under an operator's commands and edits of the job, on real servers, node agents and task
// processes, which are counted by the operating system.
import { setTimeout as sleep } from "node:timers/promises";
import { eventually } from "@steppe/runtime/internal";
import { describe, expect, test } from "vitest";
import type { Json } from "../support/api.ts";
import {
  api,
  breakIn,
  cluster,
  deploy,
  failDeployment,
  mendIn,
  placedIds,
  REGIONS,
  regionStatus,
  register,
  shareThreeRegions,
  start,
  untilDeployment,
  untilLive,
  untilRestarts,
  versions,
} from "./failover-cluster.ts";
import { untilLive as fewestUntil, runWeb, tasksOutsideEu } from "./regional-failover.ts";

describe("three regions", () => {
  shareThreeRegions();

  test("crash, takeover, failback and drain make no job version and restart no allocation", async () => {
    await runWeb(cluster);
    const original = await tasksOutsideEu(cluster);

    await cluster.crash("eu");
    await fewestUntil(cluster, [3, 0, 3]);

    await cluster.restart("eu");
    expect(await fewestUntil(cluster, [2, 2, 2])).toBe(6);

    await cluster.apply("drain eu");
    expect(await fewestUntil(cluster, [3, 0, 3])).toBe(6);

    await cluster.apply("undrain eu");
    expect(await fewestUntil(cluster, [2, 2, 2])).toBe(6);

    expect(cluster.faults).toEqual([]);
    expect(await tasksOutsideEu(cluster)).toEqual(original);
    for (const region of cluster.regions) {
      expect((await region.request<Json>("GET", "/v1/job/web/versions")).body.Versions).toMatchObject([{ Version: 0 }]);
    }
  });

  test("a drain waits for healthy replacements, and the region runs the job again if they turn unhealthy", async () => {
    // Long enough that a broken task does not count as healthy when its node stalls.
    const update = { MinHealthyTime: 5e9 };
    await deploy({ counts: { us: 2, eu: 2 }, meta: { steppe_failover_standby: "us" }, update });
    const original = await placedIds("eu");
    await breakIn("us");
    await cluster.apply("drain eu");
    await untilRestarts("us", 6);
    expect([await placedIds("eu"), await regionStatus("eu")]).toEqual([original, "draining"]);

    await mendIn("us");
    await eventually(async () => expect(await regionStatus("eu")).toBe("drained"));
    await untilLive({ eu: 0 });
    await breakIn("us");
    await untilLive({ eu: 2 });
    expect(await regionStatus("eu")).toBe("draining");
  });

  test("a reverted version is not delivered, and the service fails back to the one before", async () => {
    await deploy();
    await cluster.crash("eu");
    await untilLive({ us: 3, ap: 3 });
    await register("us", { version: "2" });
    for (const name of ["us", "ap"]) await api(name, "PUT", "job/web/revert", { JobID: "web", JobVersion: 0 });
    const undelivered = async () =>
      (await api("us", "GET", "job/web/regions")).Regions.flatMap((it: Json) => it.Undelivered ?? []);
    await eventually(async () => expect(await undelivered()).toEqual([]));

    await cluster.restart("eu");
    await untilLive({ us: 2, eu: 2, ap: 2 });
    expect(await api("eu", "GET", "job/web")).toMatchObject({ Version: 0 });
  });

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
});

test("with two regions, one takes over only when an operator marks the other as failed", async () => {
  await start({ regions: ["us", "eu"] });
  await using _ = cluster;
  await deploy({ counts: { us: 2, eu: 2 } });
  const original = await placedIds("us");
  await cluster.crash("eu");
  await eventually(async () => expect((await api("us", "GET", "operator/region/eu")).Reachable).toBeFalsy());
  // Three times the job's `steppe_failover_after`. No event marks a takeover that does not happen.
  await sleep(9_000);
  expect(await placedIds("us")).toEqual(original);

  await api("us", "PUT", "operator/region/eu/fail");
  await untilLive({ us: 4 });
});
