// Regions of the previous release beside regions of this version: jobs fail over both ways, and a singleton never runs twice.
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import type { Json } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { CURRENT, PREVIOUS, releaseCommand } from "./releases.ts";
import { Site } from "./site.ts";
import { api } from "./written.ts";

const REGIONS = ["us", "eu", "ap"];

test.each([
  [PREVIOUS, "this version"],
  ["this version", PREVIOUS],
] as const)("jobs fail over when the first and third regions run %s, and the second %s", async (...releases) => {
  const [outer, middle] = releases.map((it) => (it === "this version" ? CURRENT : releaseCommand(it)));
  await using site = new Site();
  const start = (region: string) => {
    const server = { enabled: true, join: region === "ap" ? [] : [site.rpc("ap")] };
    return site.start(region, (region === "eu" ? middle : outer) ?? "", { region, server, client: { enabled: true } });
  };
  await start("ap");
  const [us, eu] = await Promise.all([start("us"), start("eu")]);
  const beats = join(site.folder, "beats");
  const Multiregion = { Regions: REGIONS.map((Name) => ({ Name, Count: 2 })) };
  const web = mockTaskJob("web", {
    count: 0,
    group: { Update: { MinHealthyTime: 1e8 } },
    job: { Meta: { steppe_failover_after: "3s", steppe_failback_after: "1s" }, Multiregion },
  });
  const one = mockTaskJob("one", {
    driver: "raw_exec",
    config: {
      command: "/bin/sh",
      args: ["-c", `while :; do echo "$NOMAD_REGION $STEPPE_EPOCH" >> ${beats}; sleep 0.1; done`],
    },
    job: { Meta: { steppe_singleton: "true", steppe_failover_after: "15s" }, Multiregion },
  });
  for (const Job of [one, web]) await eventually(`${Job.ID} is accepted`, () => api(site.http("us"), "jobs", { Job }));

  /** Two tasks that overlap would show as many short runs. */
  const untilState = (counts: Record<string, number>, holders: string[]) =>
    eventually(`running: ${JSON.stringify(counts)}`, async () => {
      for (const [region, count] of Object.entries(counts)) {
        const allocations: Json[] = await api(site.http(region), "job/web/allocations");
        expect(allocations.filter((it) => it.ClientStatus === "running").length, region).toBe(count);
      }
      const lines = (await readFile(beats, "utf8")).split("\n").slice(0, -1);
      expect(lines.filter((line, at) => line !== lines[at - 1]).map((line) => line.split(" ")[0])).toEqual(holders);
    });

  await untilState({ us: 2, eu: 2, ap: 2 }, ["us"]);
  await us.kill();
  await untilState({ eu: 3, ap: 3 }, ["us", "eu"]);
  await start("us");
  await untilState({ us: 2, eu: 2, ap: 2 }, ["us", "eu"]);
  await eu.kill();
  await untilState({ us: 3, ap: 3 }, ["us", "eu", "ap"]);
  await start("eu");
  await untilState({ us: 2, eu: 2, ap: 2 }, ["us", "eu", "ap"]);
});
