// Which of many regions the leader's loop polls.
import { TestCluster } from "@steppe/leader/internal";
import type { RegionServices } from "@steppe/model";
import { JobReport, RegionReport } from "@steppe/proto";
import { expect, onTestFinished, test } from "vitest";
import { runFederation } from "./loop.ts";
import { contextOf } from "./testing/context.ts";

const NAMES = Array.from({ length: 30 }, (_, n) => `r${n}`);

test("idle regions take turns, but one with a failover job, or without a live server, is polled in each round", async () => {
  const cluster = new TestCluster();
  const polled: string[] = [];
  const route = (Region: string) => {
    const Jobs = Region === "r7" ? [JobReport.create()] : [];
    const report = async () => polled.push(Region) && RegionReport.create({ Region, Jobs, JobsDigest: "any" });
    return { federation: { report } } as unknown as RegionServices;
  };
  let live = NAMES;
  const links = { region: "r0", route, knownRegions: () => NAMES, liveRegions: () => live };
  const running = new AbortController();
  onTestFinished(() => running.abort());
  void runFederation(1, contextOf(cluster.client, links, running.signal), running.signal);
  await cluster.region.clock.advance(15_000);
  expect(new Set(polled).size).toBe(29);

  live = NAMES.filter((name) => name !== "r9");
  polled.length = 0;
  await cluster.region.clock.advance(5000);
  expect(["r7", "r9"].map((name) => polled.filter((it) => it === name).length)).toEqual([5, 5]);
  expect(polled.length).toBeLessThanOrEqual(5 * 4);
});
