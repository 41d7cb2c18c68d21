// Multiregion jobs beside a region of 3dc1b24a, which keeps all regions at log version 7, and after its upgrade.

import { eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import type { Json } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { CURRENT, releaseCommand } from "./releases.ts";
import { Site } from "./site.ts";
import { api } from "./written.ts";

const REGIONS = ["us", "eu", "ap"];

function web(release: string, db: string): object {
  const Regions = [
    { Name: "us", Count: 1, Meta: { db: "us-db" } },
    { Name: "eu", Count: 4 },
    { Name: "ap", Count: 2 },
  ];
  const group = { Update: { Canary: 1 } };
  const Job = mockTaskJob("web", { count: 0, config: { stdout_string: release }, group });
  return { Job: { ...Job, Meta: { db }, Multiregion: { Regions } } };
}

test("start and a global revert keep each region's values for a job that 3dc1b24a stored", async () => {
  await using site = new Site();
  const start = (region: string, steppe: string) =>
    site.start(region, steppe, { region, server: { enabled: true, join: region === "ap" ? [] : [site.rpc("ap")] } });
  for (const region of REGIONS.toReversed()) await start(region, releaseCommand("3dc1b24a"));
  const us = site.http("us");
  const untilJoined = () =>
    eventually("all take part", async () => {
      for (const name of REGIONS) await api(us, `operator/region/${name}/undrain`, {});
    });
  const expectValues = (db: string) =>
    eventually(`all have ${db}`, async () => {
      const jobs: Json[] = await Promise.all(REGIONS.map((name) => api(site.http(name), "job/web")));
      const values = jobs.map(({ Stop, TaskGroups, Meta }) => [Stop, TaskGroups[0].Count, Meta.db]);
      expect(values).toEqual([
        [false, 1, "us-db"],
        [false, 4, db],
        [false, 2, db],
      ]);
    });
  const stopAndStart = async () => {
    await fetch(`${us}/v1/job/web?global=true`, { method: "DELETE" });
    return await api(us, "jobs", { Job: { ...(await api(us, "job/web")), Stop: false } });
  };
  const promote = async () => {
    const { ID: DeploymentID } = await api(us, "job/web/deployment");
    return await api(us, `deployment/promote/${DeploymentID}`, { DeploymentID, All: true, Global: true });
  };
  await untilJoined();
  await api(us, "jobs", web("1", "old"));
  await api(us, "jobs", web("2", "new"));

  for (const region of ["us", "eu"]) await start(region, CURRENT);
  await untilJoined();
  expect((await stopAndStart()).Warnings).toContain("until all regions are upgraded");
  await expectValues("new");
  await api(us, "job/web/revert", { JobID: "web", JobVersion: 0, Global: true });
  await expectValues("old");
  await expect(promote()).rejects.toThrow("requires log version 9");
  await eventually("the old region's read replica follows", async () => {
    expect(await api(site.http("ap"), "job/web?region=us&max_stale=5s")).toMatchObject({ Version: 4 });
  });

  await start("ap", CURRENT);
  await untilJoined();
  await eventually("the log version is raised", promote);
  await site.stop("eu");
  await site.stop("ap");
  await stopAndStart();
  for (const region of ["ap", "eu"]) await start(region, CURRENT);
  await expectValues("old");
});
