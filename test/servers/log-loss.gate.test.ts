// Proves that what was acknowledged outlives the loss of the region's log: NATS nodes that lose their
// disks, a stream that is made again empty, one that comes back from an old backup. Catches: serving
// from a log that lacks what was applied, a rebuild from a server that is behind, an index that goes back.
import { cp, readFile, rm } from "node:fs/promises";
import type { Part } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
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

test("all NATS nodes stop, one loses its data, then all lose it: no registration is lost, no index goes back (3 servers, 3 NATS nodes)", {
  tags: ["slow"],
}, async () => {
  await using cluster = await startRegion(3);
  const region = cluster.region("us");
  const { nats, servers } = region;
  const first = numbered("first", 20);
  let index = await register(servers, first);

  await killNats(region);
  await rm(storeOf(cluster, nats[0] as Part), { recursive: true });
  await startNats(region);
  await expectJobs(servers, first, index);
  const second = numbered("second", 20);
  index = await register(servers, second);

  await killNats(region);
  await Promise.all(nats.map((node) => rm(storeOf(cluster, node), { recursive: true })));
  await startNats(region);
  await expectJobs(servers, [...first, ...second], index);
  const third = numbered("third", 3);
  expect(await register(servers, third)).toBeGreaterThan(index);
  await evaluated(region, "third-0");
  await expectJobs(servers, [...first, ...second, ...third], index);
});

test("the stream comes back from an old backup, the servers' journals have what it lacks (3 servers, 1 NATS node)", {
  tags: ["slow"],
}, async () => {
  await using cluster = await startRegion(1);
  const region = cluster.region("us");
  const { servers } = region;
  const [node] = region.nats as [Part];
  const store = storeOf(cluster, node);
  const before = numbered("before", 10);
  await register(servers, before);
  await node.stop();
  await cp(store, `${store}-backup`, { recursive: true });
  await startNats(region);
  const after = numbered("after", 10);
  const index = await register(servers, after);

  await killNats(region);
  await rm(store, { recursive: true });
  await cp(`${store}-backup`, store, { recursive: true });
  await startNats(region);
  await expectJobs(servers, [...before, ...after], index);
  expect(await register(servers, ["later"])).toBeGreaterThan(index);
  await evaluated(region, "later");
});

test("the stream is empty while a server is down, the others serve nothing until it is back (3 servers, 1 NATS node)", async () => {
  await using cluster = await startRegion(1);
  const region = cluster.region("us");
  const [a, b, c] = region.servers as [Part, Part, Part];
  const jobs = numbered("job", 10);
  const index = await register(region.servers, jobs);
  await c.kill();
  await killNats(region);
  await rm(storeOf(cluster, region.nats[0] as Part), { recursive: true });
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
