import { randomBytes } from "node:crypto";
import { jetstreamManager } from "@nats-io/jetstream";
import { silentLogger } from "@steppe/model";
import { createClock } from "@steppe/runtime";
import { DEADLINE_MS } from "@steppe/runtime/internal";
import { expect, onTestFinished, test } from "vitest";
import { startNats } from "../testing/nats-server.ts";
import { createSnapshotStore } from "./jetstream-snapshots.ts";
import { connectNats } from "./nats-connection.ts";

const DATA = randomBytes(2 * 2 ** 20);

/** A store with `DATA` as its snapshot at index 10. */
async function filledStore(retryTimeoutMs = DEADLINE_MS) {
  const server = await startNats();
  onTestFinished(() => server[Symbol.asyncDispose]());
  const connection = await connectNats({ servers: [server.url], name: "test", logger: silentLogger });
  onTestFinished(() => connection.close());
  const manager = await jetstreamManager(connection);
  const names = { prefix: "eu-", logStream: "eu", replicas: 1 };
  const store = createSnapshotStore({ connection, manager, clock: createClock(), ...names, retryTimeoutMs });
  await store.save(10, DATA);
  return { server, manager, store };
}

/** Reads the snapshot, and calls `meanwhile` once, after the first chunk. */
async function readAround({ store }: Awaited<ReturnType<typeof filledStore>>, meanwhile: () => Promise<void>) {
  const begun: number[] = [];
  const data = await store.read(async ({ index, chunks }) => {
    begun.push(index);
    const taken: Uint8Array[] = [];
    for await (const chunk of chunks) if (taken.push(chunk) === 1 && begun.length === 1) await meanwhile();
    return Buffer.concat(taken);
  });
  return { begun, data };
}

test("a download continues where it was after a reconnection", async () => {
  const it = await filledStore();
  const { begun, data } = await readAround(it, () => it.server.kill().then(() => it.server.restart()));
  expect([begun, data?.equals(DATA)]).toEqual([[10], true]);
});

test("a download starts again if a newer snapshot replaces its own", async () => {
  const it = await filledStore();
  const { begun, data } = await readAround(it, () => it.store.save(20, Buffer.from("newer")));
  expect([begun, String(data)]).toEqual([[10, 20], "newer"]);
});

test("a snapshot that lacks a chunk is not loaded", async () => {
  const { manager, store } = await filledStore(0);
  await manager.streams.deleteMessage("OBJ_eu-0000000000000010", 3, false);
  await expect(store.load()).rejects.toMatchObject({ code: "no-quorum" });
});
