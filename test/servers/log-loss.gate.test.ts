// Acknowledged writes survive the loss of the region's log. Catches: serving from a log that lacks applied entries,
// a rebuild from a lagging server, and an index that goes back.
import { readFile, rm } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import type { Cluster, ClusterProcess } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";
import {
  evaluated,
  expectJobs,
  killNats,
  numbered,
  register,
  startNats,
  startRegion,
  storeOf,
} from "../support/acknowledged.ts";
import { call } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { AWAY_MS, backUp, goBack } from "./nats-backup.ts";

let cluster: Cluster;
const acknowledged: string[] = [];

beforeAll(async () => {
  cluster = await startRegion(1);
});
beforeEach(() => cluster.ready());
afterAll(() => cluster?.close());

// Catches: a server that compares the log only with its own journal, and overwrites another server's records. Two journals
// would then hold different entries at one index, and a rebuild keeps only one of them.
test("no write is lost when a lagging server is first to write to a rolled-back NATS", async () => {
  const region = cluster.region("us");
  const [behind, ...ahead] = region.servers as [ClusterProcess, ...ClusterProcess[]];
  const before = numbered("before", 6);
  await register(region.servers, before);
  await behind.pause();
  // The backup is then ahead of the paused server's journal, so that server cannot detect the rollback by itself.
  await register(ahead, ["in-backup"]);
  await backUp(cluster);
  const after = numbered("after", 8);
  const index = await register(ahead, after);
  for (const { id } of ahead) cluster.cut(id, { from: "us/nats-1" });
  await goBack(cluster);
  await behind.resume();
  const atOnce = numbered("at-once", 4);
  const written = register([behind], atOnce);
  await sleep(AWAY_MS);
  cluster.heal();

  expect(await written).toBeGreaterThan(index);
  acknowledged.push(...before, "in-backup", ...after, ...atOnce);
  await expectJobs(region.servers, acknowledged, index);
  await evaluated(region, "at-once-0");
});

test("if the log is lost while a server is down, no other serves until it returns", async () => {
  const region = cluster.region("us");
  const [a, b, c] = region.servers as [ClusterProcess, ClusterProcess, ClusterProcess];
  const jobs = numbered("job", 10);
  const index = await register(region.servers, jobs);
  acknowledged.push(...jobs);
  const { length: earlier } = await readFile(a.logFile, "utf8");
  await c.kill();
  await killNats(region);
  await rm(storeOf(cluster, region.nats[0] as ClusterProcess), { recursive: true });
  await startNats(region);

  await eventually("it says why it does not serve", async () => {
    const log = await readFile(a.logFile, "utf8");
    expect(log.slice(earlier)).toMatch(
      /not serving: the region's log is missing.*2 of 3 servers .*steppe operator log rebuild/,
    );
  });
  for (const server of [a, b]) {
    expect((await call("GET", `${server.http}/v1/jobs`)).status).toBe(503);
    expect((await call("PUT", `${server.http}/v1/job/x`, { Job: mockTaskJob("x") })).status).toBe(503);
  }

  await c.start();
  await expectJobs([a, b, c], acknowledged, index);
});
