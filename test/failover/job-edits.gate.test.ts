// Ordinary edits of a job with failover, on real servers, node agents and task processes.
import { eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import {
  api,
  cluster,
  deploy,
  failDeployment,
  placedIds,
  REGIONS,
  register,
  shareThreeRegions,
  untilDeployment,
  untilLive,
  untilRestarts,
  versions,
} from "./failover-cluster.ts";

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
