// Rolls a region's only NATS node back to a backup.
import { cp, rm } from "node:fs/promises";
import type { Cluster } from "@steppe/cluster";
import { storeOf } from "../support/acknowledged.ts";

/** How long some servers stay away from NATS: longer than another server waits for their reports. */
export const AWAY_MS = 5000;

/** Stops the region's only NATS node, copies its store, and starts the node again. */
export async function backUp(cluster: Cluster): Promise<void> {
  const nats = cluster.process("us/nats-1");
  const store = storeOf(cluster, nats);
  await nats.stop();
  await cp(store, `${store}-backup`, { recursive: true });
  await nats.start();
}

/** Kills the NATS node, and restarts it from the backup. */
export async function goBack(cluster: Cluster): Promise<void> {
  const nats = cluster.process("us/nats-1");
  const store = storeOf(cluster, nats);
  await nats.kill();
  await rm(store, { recursive: true });
  await cp(`${store}-backup`, store, { recursive: true });
  await nats.start();
}
