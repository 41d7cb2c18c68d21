// Proves that a server which is behind takes nothing into a log that lost what others acknowledged, however quick it
// is. Catches: a server that compares the log with its own copy alone, writes where another server's records were, and
// so leaves two journals that hold different entries at one index, of which a rebuild keeps one.
import { cp, rm } from "node:fs/promises";
import type { Cluster, Part } from "@steppe/cluster";
import { expect, test } from "vitest";
import { evaluated, expectJobs, numbered, register, startRegion, storeOf } from "../support/acknowledged.ts";

/** How long the others stay away from NATS: longer than a server waits for them to speak there. */
const AWAY_MS = 5000;

const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

/** Of the region's only NATS node, which is stopped for it. */
async function backUp(cluster: Cluster): Promise<void> {
  const nats = cluster.part("us/nats-1");
  const store = storeOf(cluster, nats);
  await nats.stop();
  await cp(store, `${store}-backup`, { recursive: true });
  await nats.start();
}

/** NATS ends without warning and comes back as it was at the backup. */
async function goBack(cluster: Cluster): Promise<void> {
  const nats = cluster.part("us/nats-1");
  const store = storeOf(cluster, nats);
  await nats.kill();
  await rm(store, { recursive: true });
  await cp(`${store}-backup`, store, { recursive: true });
  await nats.start();
}

test("NATS goes back, a server that was paused and is behind is there first and written to at once: what the others acknowledged is there (3 servers, 1 NATS node)", async () => {
  await using cluster = await startRegion(1);
  const region = cluster.region("us");
  const [behind, ...ahead] = region.servers as [Part, ...Part[]];
  const before = numbered("before", 6);
  await register(region.servers, before);
  await behind.pause();
  // In the backup, so that the log goes on from what the one that stands still holds: it has nothing of its own to miss.
  await register(ahead, ["in-backup"]);
  await backUp(cluster);
  const after = numbered("after", 8);
  const index = await register(ahead, after);
  for (const { id } of ahead) cluster.cut(id, { from: "us/nats-1" });
  await goBack(cluster);
  await behind.resume();
  const atOnce = numbered("at-once", 4);
  const written = register([behind], atOnce);
  await pause(AWAY_MS);
  cluster.heal();

  expect(await written).toBeGreaterThan(index);
  await expectJobs(region.servers, [...before, "in-backup", ...after, ...atOnce], index);
  await evaluated(region, "at-once-0");
});

test("NATS goes back, a server is paused and the others are written to at once: what any of them acknowledged is there when it is back (3 servers, 1 NATS node)", {
  tags: ["slow"],
}, async () => {
  await using cluster = await startRegion(1);
  const region = cluster.region("us");
  const [paused, ...others] = region.servers as [Part, ...Part[]];
  const before = numbered("before", 6);
  await register(region.servers, before);
  await backUp(cluster);
  const after = numbered("after", 8);
  const index = await register(region.servers, after);

  await paused.pause();
  await goBack(cluster);
  const atOnce = numbered("at-once", 4);
  const written = register(others, atOnce);
  await pause(AWAY_MS);
  await paused.resume();

  expect(await written).toBeGreaterThan(index);
  await expectJobs(region.servers, [...before, ...after, ...atOnce], index);
});
