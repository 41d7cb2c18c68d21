// Regional failover beside a region of cb24cca, a release without failover, and after that region's upgrade.

import { eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import type { Json } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { Process } from "../support/process.ts";
import { CURRENT, releaseCommand } from "./releases.ts";
import { Site } from "./site.ts";
import { api } from "./written.ts";

const REGIONS = ["us", "eu", "ap"];
const old = releaseCommand("cb24cca");

function failoverJob(id: string): object {
  const job = {
    Meta: { steppe_failover_after: "2s", steppe_failback_after: "1s" },
    Multiregion: { Regions: REGIONS.map((Name) => ({ Name, Count: 2 })) },
  };
  return { Job: mockTaskJob(id, { count: 0, job, group: { Update: { MinHealthyTime: 1e8 } } }) };
}

/** Waits for both jobs: `new` was registered through this version, and `old` through the release. */
async function untilRunning(site: Site, counts: Record<string, number>): Promise<void> {
  await eventually(`running: ${JSON.stringify(counts)}`, async () => {
    for (const [region, count] of Object.entries(counts)) {
      for (const id of ["new", "old"]) {
        const allocations: Json[] = await api(site.http(region), `job/${id}/allocations`);
        const running = allocations.filter((it) => it.ClientStatus === "running" && it.JobVersion === 0);
        expect(running.length, `${id} in ${region}`).toBe(count);
      }
    }
  });
}

test("failover waits for a cb24cca region with a warning, and works after that region's upgrade", async () => {
  await using site = new Site();
  await using nodes = new AsyncDisposableStack();
  const start = (region: string, steppe: string) =>
    site.start(region, steppe, { region, server: { enabled: true, join: region === "ap" ? [] : [site.rpc("ap")] } });
  await start("ap", old);
  await Promise.all([start("us", old), start("eu", old)]);
  const [, eu] = await Promise.all([start("us", CURRENT), start("eu", CURRENT)]);
  for (const region of REGIONS) {
    const args = ["simulate-nodes", "-servers", site.rpc(region), "-count", "1"];
    nodes.adopt(new Process(`${region} nodes`, old, args), (it) => it.kill());
  }
  const us = site.http("us");
  await eventually("all have joined", async () => expect(await api(us, "regions")).toHaveLength(3));

  for (const path of ["job/new/plan", "jobs"]) {
    const { Warnings } = await api(us, path, failoverJob("new"));
    expect(Warnings).toContain('region "ap" cannot take part in failover: it runs an older version');
    expect(Warnings).toContain('region "eu" cannot take part in failover: its log version cannot be raised until ap');
  }
  await api(site.http("ap"), "jobs", failoverJob("old"));
  await untilRunning(site, { us: 2, eu: 2, ap: 2 });
  await eventually("the old region's copy follows", () => api(site.http("ap"), "job/old?region=us&max_stale=5s"));
  await eventually(async () =>
    expect(await api(us, "job/old/regions")).toMatchObject({
      Status: "healthy",
      Regions: [{}, {}, { Contact: "reachable", CopyAge: expect.any(Number) }],
    }),
  );
  const Services = [{ Name: "shop", Provider: "nomad" }];
  await api(site.http("ap"), "jobs", { Job: mockTaskJob("shop", { group: { Services } }) });
  await eventually(async () => expect(await api(us, "service/shop?nearest")).toMatchObject([{ Region: "ap" }]));
  expect(await api(us, "service/shop?all")).toMatchObject([{ Region: "ap" }]);
  await expect(api(us, "operator/region/eu/drain", {})).rejects.toThrow("has not raised its log version");

  await start("ap", CURRENT);
  await eventually("all take part", async () => {
    expect(await api(us, "operator/regions/status")).toMatchObject(REGIONS.map(() => ({ Problem: "" })));
    expect((await api(us, "job/new/plan", failoverJob("new"))).Warnings).toBe("");
  });
  await untilRunning(site, { us: 2, eu: 2, ap: 2 });
  await eu.kill();
  await untilRunning(site, { us: 3, ap: 3 });
  await start("eu", CURRENT);
  await untilRunning(site, { us: 2, eu: 2, ap: 2 });
});
