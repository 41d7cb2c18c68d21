// Ordinary commands and partial outages during regional failover, on real servers, node agents and task processes.
import { eventually } from "@steppe/runtime/internal";
import { describe, expect, test } from "vitest";
import type { Json } from "../support/api.ts";
import {
  api,
  breakIn,
  cluster,
  deploy,
  mendIn,
  placedIds,
  REGIONS,
  regionStatus,
  register,
  scaleEu,
  shareThreeRegions,
  start,
  untilDeployment,
  untilLive,
  untilRestarts,
  versions,
} from "./failover-cluster.ts";

describe("three regions", () => {
  shareThreeRegions();

  test("with a broken link, a crashing version stays in the first region, and a good one reaches all", async () => {
    await deploy({ maxParallel: 1 });
    const original = await placedIds("eu");
    await cluster.apply("cut us -from eu");
    await register("ap", { version: "bad", maxParallel: 1 });
    // Longer than the 15 s after which an unreachable region is skipped.
    await untilRestarts("us", 12);
    expect(await placedIds("eu")).toEqual(original);
    await untilDeployment("eu", 1, "pending", "waiting for peer region");

    await register("us", { version: "2", maxParallel: 1 });
    for (const name of REGIONS) await untilDeployment(name, 2, "successful");
  });

  test("a region without nodes is skipped by a rollout, and gets the version when it has one again", async () => {
    await deploy({ maxParallel: 1 });
    await cluster.crash("eu/client-1");
    await untilLive({ us: 3, ap: 3 });
    expect(await regionStatus("eu")).toBe("degraded");
    await register("us", { version: "2", maxParallel: 1 });
    await untilDeployment("ap", 1, "successful", 'region "eu" has no nodes, and was skipped');

    await cluster.restart("eu/client-1");
    await eventually(async () => expect(await Promise.all(REGIONS.map(versions))).toEqual(["11", "11", "11"]));
  });

  test("a region that cannot start its share of a takeover passes that share on", async () => {
    await deploy({ counts: { us: 2, eu: 4, ap: 2 }, meta: { steppe_failover_standby: "ap" } });
    await breakIn("ap");
    await cluster.crash("eu");
    await untilLive({ us: 6 });
    await mendIn("ap");
    await untilLive({ us: 4, ap: 2 });
  });

  test("survivors that know different counts of a lost region run the larger", async () => {
    await deploy();
    await cluster.apply("cut ap");
    await untilLive({ us: 3, eu: 3 });
    await scaleEu(6);
    await untilLive({ us: 3, eu: 7 });
    await cluster.crash("eu");
    await cluster.heal();
    const total = async () =>
      (await cluster.liveAllocations("us")).length + (await cluster.liveAllocations("ap")).length;
    await eventually(async () => expect(await total()).toBe(10));
  });

  test("a job that is started while a scaled region is down runs that region's scaled count", async () => {
    await deploy();
    await scaleEu(4);
    await untilDeployment("eu", 1, "successful");
    await api("us", "DELETE", "job/web?global=true");
    await untilLive({ us: 0, eu: 0, ap: 0 });
    await cluster.crash("eu");
    await api("us", "PUT", "jobs", { Job: { ...(await api("us", "GET", "job/web")), Stop: false } });
    await untilLive({ us: 4, ap: 4 });
  });

  test("counts that move between regions stop only after their replacements are healthy", async () => {
    await deploy({ counts: { us: 1, ap: 6 } });
    await register("us", { counts: { us: 6, ap: 1 } });
    await untilLive({ us: 6, ap: 1 });
    const tasksIn = async (name: string): Promise<Json[]> =>
      (await api(name, "GET", "job/web/allocations")).map((it: Json) => it.TaskStates.task);
    const lastStart = Math.max(...(await tasksIn("us")).map(({ StartedAt }) => Date.parse(StartedAt)));
    // The node reports task events in batches, so the servers may get them after the processes have ended.
    const stops = await eventually(async () => {
      const events = (await tasksIn("ap")).flatMap(({ Events }) => Events).filter(({ Type }) => Type === "Killing");
      expect(events).toHaveLength(5);
      return events;
    });
    expect(Math.max(...stops.map(({ Time }) => Time / 1e6))).toBeGreaterThan(lastStart + 1_900);
    const firstStarts = (await tasksIn("us")).map(({ StartedAt }) => Date.parse(StartedAt)).sort();
    expect(Math.min(...stops.map(({ Time }) => Time / 1e6))).toBeGreaterThan((firstStarts[1] ?? 0) + 1_900);
  });

  describe("a job that opts in to failover of unhealthy instances", () => {
    const meta = { steppe_failover_unhealthy: "true" };

    test("keeps its total count while a region's tasks crash, and fails back", async () => {
      await deploy({ meta });
      await breakIn("ap");
      await untilLive({ us: 3, eu: 3 });
      await eventually(async () =>
        expect(await api("us", "GET", "job/web/regions")).toMatchObject({
          Healthy: 6,
          Regions: [{ Covers: [{ Region: "ap", Reason: "unhealthy" }] }, {}, { Healthy: 0 }],
        }),
      );

      await breakIn("eu");
      await untilLive({ us: 6 });
      for (const name of REGIONS) await mendIn(name);
      await untilLive({ us: 2, eu: 2, ap: 2 });
    });

    test("tries a second bad version where the first one failed, and then the fix", async () => {
      await deploy({ meta, maxParallel: 1 });
      await register("us", { meta, maxParallel: 1, version: "bad" });
      await untilLive({ eu: 3, ap: 3 });
      await register("us", { meta, maxParallel: 1, version: "bad", update: { HealthyDeadline: 100e9 } });
      await untilDeployment("us", 2, "running");
      await untilRestarts("us", 6);
      expect(await Promise.all(["eu", "ap"].map(versions))).toEqual(["000", "000"]);
      await register("us", { meta, maxParallel: 1, version: "2" });
      for (const name of REGIONS) await untilDeployment(name, 3, "successful");
      await untilLive({ us: 2, eu: 2, ap: 2 });
    });

    test("skips a region whose tasks crash in every version during updates", async () => {
      await deploy({ meta, maxParallel: 1 });
      await breakIn("us");
      await untilLive({ eu: 3, ap: 3 });
      for (const version of [1, 2]) {
        await register("us", { meta, maxParallel: 1, version: `good-${version}` });
        await untilDeployment("ap", version, "successful", 'region "us" is covered by other regions');
      }
    });

    test("rolls a bad version back at its deadline in a region that covers another", async () => {
      const update = { MaxParallel: 1, AutoRevert: true, HealthyDeadline: 15e9, ProgressDeadline: 20e9 };
      await deploy({ meta, maxParallel: 1, update });
      await breakIn("ap");
      await untilLive({ us: 3, eu: 3 });
      await register("us", { meta, maxParallel: 1, update, version: "bad" });
      await untilDeployment("us", 2, "successful");
      await untilLive({ us: 3, eu: 3 });
    });

    test("starts no extra instances of a version that is healthy nowhere", async () => {
      const web = {
        counts: { us: 2, eu: 2, ap: 2 },
        meta: { ...meta, steppe_failover_standby: "ap" },
        update: { MaxParallel: 0 },
      };
      await register("us", web);
      await untilLive({ us: 2, eu: 2 });
      await register("us", { ...web, version: "bad" });
      await untilRestarts("eu", 6);
      expect(await Promise.all(REGIONS.map(versions))).toEqual(["11", "11", ""]);
    });
  });
});

test("a job that opts in moves only what does not fit after a region's large node is lost", async () => {
  await start({ regions: ["us", { name: "eu", clients: 2 }, "ap"] });
  await using _ = cluster;
  await deploy({ meta: { steppe_failover_unhealthy: "true" }, counts: { us: 1, eu: 4, ap: 1 } });
  await cluster.crash("eu/client-1");
  await untilLive({ us: 3, eu: 1, ap: 2 });
  await cluster.restart("eu/client-1");
  await untilLive({ us: 1, eu: 4, ap: 1 });
});

test("with two regions, a drained one takes over when the other is marked as failed", async () => {
  await start({ regions: ["us", "eu"] });
  await using _ = cluster;
  await deploy({ counts: { us: 2, eu: 2 } });
  await cluster.apply("drain us");
  await untilLive({ us: 0, eu: 4 });
  await cluster.crash("eu");
  await api("us", "PUT", "operator/region/eu/fail");
  await untilLive({ us: 4 });
});

test("an authoritative region that returns empty, and rejects the replication token, is lost", async () => {
  await start({ acl: true });
  await using _ = cluster;
  await deploy({ meta: { steppe_failover_after: "15s" } });
  await cluster.crash("us");
  // Not through the cluster's operations, which would bootstrap ACLs again.
  await cluster.process("us/server-1").wipe();
  await cluster.process("us/server-1").start();
  await untilLive({ eu: 3, ap: 3 });
  expect(await api("eu", "GET", "operator/region/us")).toMatchObject({
    Status: "lost",
    Problem: expect.stringContaining("token"),
  });

  await api("eu", "DELETE", "job/web?global=true");
  await untilLive({ eu: 0, ap: 0 });
  await register("eu", { meta: { steppe_failover_after: "1h" } });
  await untilLive({ eu: 2, ap: 2 });
  await api("eu", "PUT", "operator/region/us/fail");
  await untilLive({ eu: 3, ap: 3 });
});
