// Takes a region's only NATS node back to a backup.
import { cp, rm } from "node:fs/promises";
import type { Cluster } from "@steppe/cluster";
import { storeOf } from "../support/acknowledged.ts";

/** How long the others stay away from NATS: longer than a server waits for them to speak there. */
export const AWAY_MS = 5000;

/** Of the region's only NATS node, which is stopped for it. */
export async function backUp(cluster: Cluster): Promise<void> {
  const nats = cluster.part("us/nats-1");
  const store = storeOf(cluster, nats);
  await nats.stop();
  await cp(store, `${store}-backup`, { recursive: true });
  await nats.start();
}

/** NATS ends without warning and comes back as it was at the backup. */
export async function goBack(cluster: Cluster): Promise<void> {
  const nats = cluster.part("us/nats-1");
  const store = storeOf(cluster, nats);
  await nats.kill();
  await rm(store, { recursive: true });
  await cp(`${store}-backup`, store, { recursive: true });
  await nats.start();
}
