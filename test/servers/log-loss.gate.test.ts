// Acknowledged writes survive the loss of the region's log. Catches: serving from a log that lacks applied entries,
// a rebuild from a lagging server, and an index that goes back.
import { readFile, rm } from "node:fs/promises";
import type { ClusterProcess } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { expectJobs, killNats, numbered, register, startNats, startRegion, storeOf } from "../support/acknowledged.ts";
import { call } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";

test("if the log is lost while a server is down, no other serves until it returns (3 servers, 1 NATS node)", async () => {
  await using cluster = await startRegion(1);
  const region = cluster.region("us");
  const [a, b, c] = region.servers as [ClusterProcess, ClusterProcess, ClusterProcess];
  const jobs = numbered("job", 10);
  const index = await register(region.servers, jobs);
  await c.kill();
  await killNats(region);
  await rm(storeOf(cluster, region.nats[0] as ClusterProcess), { recursive: true });
  await startNats(region);

  await eventually("it says why it does not serve", async () => {
    const log = await readFile(a.logFile, "utf8");
    expect(log).toMatch(/not serving: the region's log is missing.*2 of 3 servers .*steppe operator log rebuild/);
  });
  for (const server of [a, b]) {
    expect((await call("GET", `${server.http}/v1/jobs`)).status).toBe(503);
    expect((await call("PUT", `${server.http}/v1/job/x`, { Job: mockTaskJob("x") })).status).toBe(503);
  }

  await c.start();
  await expectJobs([a, b, c], jobs, index);
});
