import { MultiregionRegion } from "@steppe/proto";
import { describe, expect, test } from "vitest";
import { mockJob } from "../testing/fixtures.ts";
import { namesRegions, regionalJob, regionsOf } from "./multiregion.ts";

const eu = { Name: "eu", Count: 3, Datacenters: ["eu-1"], NodePool: "fast", Meta: { where: "eu" } };

function job(count: number) {
  const given = mockJob({ Datacenters: [], NodePool: "default", Meta: { where: "all", who: "me" } });
  for (const group of given.TaskGroups) group.Count = count;
  const Regions = [MultiregionRegion.create({ Name: "us" }), eu];
  return { ...given, Region: "global", Multiregion: { Strategy: undefined, Regions } };
}

describe("a regional job", () => {
  test("takes the region's datacenters, pool, metadata, and its count where the group's is 0", () => {
    const regional = regionalJob(job(0), "eu");
    expect(regional).toMatchObject({ Region: "eu", Datacenters: ["eu-1"], NodePool: "fast" });
    expect(regional?.Meta).toEqual({ where: "eu", who: "me" });
    expect(regional?.TaskGroups.map(({ Count }) => Count)).toEqual([3]);
    expect(regional?.Multiregion).toEqual(job(0).Multiregion);
  });

  test("keeps the job's values where the region sets none", () => {
    const regional = regionalJob(job(2), "us");
    expect(regional).toMatchObject({ Region: "us", Datacenters: ["*"], NodePool: "default", Meta: { where: "all" } });
    expect(regional?.TaskGroups.map(({ Count }) => Count)).toEqual([2]);
    expect(regionalJob(job(0), "us")?.TaskGroups.map(({ Count }) => Count)).toEqual([1]);
  });

  test("leaves the submitted job unchanged, and does not exist for an unlisted region", () => {
    const given = job(0);
    regionalJob(given, "eu");
    expect(given).toEqual({ ...job(0), ID: given.ID });
    expect(regionalJob(given, "mars")).toBeUndefined();
    expect([namesRegions(given), regionsOf(given), namesRegions(mockJob())]).toEqual([true, ["us", "eu"], false]);
  });
});
