// What `failed-sync.gate.test.ts` shows for the journal and the embedded log, for the store of a server's NATS node.
import { join } from "node:path";
import { until } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { findDamage } from "../../packages/log-repair/src/nats-node/scrub.ts";
import type { Machine } from "../support/machines.ts";
import { LossyRegion } from "./lossy-region.ts";
import { put, untilHealthy, untilReplicas } from "./replicated.ts";

test("a NATS node that is restarted after a failed sync keeps its later entries through a power loss", async () => {
  await using region = await LossyRegion.start();
  // A leader would discard the entry, which no other node has.
  const leader = await untilReplicas(region.servers);
  const victim = region.servers.find((it) => it !== leader) as Machine;
  const { natsPid } = victim;
  await region.impair([victim], { calls: ["sync"], files: "_js_/S-*/msgs/*.blk" });
  await until("its nats-server has restarted", () => victim.natsPid !== natsPid);
  await put(leader, "after");
  await untilHealthy(region.servers);
  await region.cutPower([victim]);
  expect(await findDamage(join(victim.dataDir, "server/nats/jetstream"))).toBeUndefined();
});
