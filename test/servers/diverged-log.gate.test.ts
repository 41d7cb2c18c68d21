// A lagging server never appends to a log that has lost writes which other servers acknowledged. Catches: a server
// that compares the log only with its own journal, and overwrites another server's records. Two journals would then
// hold different entries at one index, and a rebuild keeps only one of them.

import { setTimeout as sleep } from "node:timers/promises";
import type { ClusterProcess } from "@steppe/cluster";
import { expect, test } from "vitest";
import { evaluated, expectJobs, numbered, register, startRegion } from "../support/acknowledged.ts";
import { AWAY_MS, backUp, goBack } from "./nats-backup.ts";

test("no write is lost when a lagging server is first to write to a rolled-back NATS (3 servers, 1 NATS node)", async () => {
  await using cluster = await startRegion(1);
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
  await expectJobs(region.servers, [...before, "in-backup", ...after, ...atOnce], index);
  await evaluated(region, "at-once-0");
});
