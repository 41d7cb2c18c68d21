// An operator's commands during regional failover, on real servers, node agents and task processes.
import { setTimeout as sleep } from "node:timers/promises";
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
  regionStatus,
  register,
  shareThreeRegions,
  start,
  untilLive,
  untilRestarts,
} from "./failover-cluster.ts";

describe("three regions", () => {
  shareThreeRegions();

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
