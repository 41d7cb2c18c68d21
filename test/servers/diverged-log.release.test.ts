// Servers that write to a rolled-back log lose nothing that a paused server acknowledged.
import { setTimeout as sleep } from "node:timers/promises";
import type { ClusterProcess } from "@steppe/cluster";
import { expect, test } from "vitest";
import { expectJobs, numbered, register, startRegion } from "../support/acknowledged.ts";
import { AWAY_MS, backUp, goBack } from "./nats-backup.ts";

test("no write is lost when NATS is rolled back while a server is paused (3 servers, 1 NATS node)", async () => {
  await using cluster = await startRegion(1);
  const region = cluster.region("us");
  const [paused, ...others] = region.servers as [ClusterProcess, ...ClusterProcess[]];
  const before = numbered("before", 6);
  await register(region.servers, before);
  await backUp(cluster);
  const after = numbered("after", 8);
  const index = await register(region.servers, after);

  await paused.pause();
  await goBack(cluster);
  const atOnce = numbered("at-once", 4);
  const written = register(others, atOnce);
  await sleep(AWAY_MS);
  await paused.resume();

  expect(await written).toBeGreaterThan(index);
  await expectJobs(region.servers, [...before, ...after, ...atOnce], index);
});
