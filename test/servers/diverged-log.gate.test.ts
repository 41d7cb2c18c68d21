// Proves that a server which is behind takes nothing into a log that lost what others acknowledged, however quick it
// is. Catches: a server that compares the log with its own copy alone, writes where another server's records were, and
// so leaves two journals that hold different entries at one index, of which a rebuild keeps one.

import { setTimeout as sleep } from "node:timers/promises";
import type { Part } from "@steppe/cluster";
import { expect, test } from "vitest";
import { evaluated, expectJobs, numbered, register, startRegion } from "../support/acknowledged.ts";
import { AWAY_MS, backUp, goBack } from "./nats-backup.ts";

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
  await sleep(AWAY_MS);
  cluster.heal();

  expect(await written).toBeGreaterThan(index);
  await expectJobs(region.servers, [...before, "in-backup", ...after, ...atOnce], index);
  await evaluated(region, "at-once-0");
});
