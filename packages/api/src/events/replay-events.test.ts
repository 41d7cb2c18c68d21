// Replays events from a server's journal and its second newest snapshot, on real files.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { LogIdentity, ReplicatedLog } from "@steppe/log";
import { silentLogger } from "@steppe/model";
import { Command, Entry, NodePool } from "@steppe/proto";
import { createClock, createFiles } from "@steppe/runtime";
import { HeapGuard, type LocalStore, openLocalStore } from "@steppe/server";
import { apply, State } from "@steppe/state";
import { expect, onTestFinished, test } from "vitest";
import { replayEvents } from "./replay-events.ts";

const LOG: LogIdentity = { epoch: 0, id: "a", base: 0 };
const NEVER = new AbortController().signal;

/** A server's local store, in which entry N creates node pool `pN`. */
async function world() {
  const folder = mkdtempSync(join(tmpdir(), "steppe-replay-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const open = () => openLocalStore({ files: createFiles(), folder, region: "us", logger: silentLogger });
  const store = await open();
  onTestFinished(() => store.journal.close());
  await store.journal.restart(LOG, 0);
  const state = new State();
  const grow = async (upTo: number) => {
    while (state.index < upTo) {
      const index = state.index + 1;
      const NodePools = [NodePool.create({ Name: `p${index}` })];
      const Kind = { $case: "UpsertNodePools", value: { NodePools, OnlyNew: false } } as const;
      const entry = { ...Entry.create(), Time: index, Commands: [{ ...Command.create(), Kind }] };
      const payload = Entry.encode(entry).finish();
      await store.journal.append([{ index, payload }]);
      apply(state, index, Entry.decode(payload));
    }
    await store.saveSnapshot(state, LOG);
  };
  return { store, open, grow };
}

async function keys(store: LocalStore, from: number): Promise<string[]> {
  const log = {} as ReplicatedLog;
  const found: string[] = [];
  for await (const { index, events } of await replayEvents(log, store, { index: from, atHand: 1000 }, NEVER)) {
    if (index >= from) found.push(...events().map(({ Key }) => Key));
  }
  return found;
}

test("events older than the newest snapshot are replayed from the previous snapshot", async () => {
  const { store, grow } = await world();
  await grow(3);
  expect(await keys(store, 1)).toEqual(["p1", "p2", "p3"]);
  await grow(6);
  expect(await keys(store, 5)).toEqual(["p5", "p6"]);
  await grow(8);
  expect(await keys(store, 7)).toEqual(["p7", "p8"]);
  expect(await store.snapshots.indexes()).toEqual([6, 8]);
});

test("replay works after a restart, and names the oldest available index if asked for older events", async () => {
  const { store, grow, open } = await world();
  await grow(3);
  // Simulate a journal whose first entries have been truncated.
  await store.journal.restart(LOG, 3);
  for (const upTo of [6, 9]) await grow(upTo);
  await store.journal.close();
  const again = await open();
  onTestFinished(() => again.journal.close());
  expect(await keys(again, 7)).toEqual(["p7", "p8", "p9"]);
  await expect(keys(again, 3)).rejects.toThrow("the oldest available index is 7");
});

test("a replay ends when the heap fills, while it loads the snapshot or applies the journal", async () => {
  const { store, grow } = await world();
  for (const upTo of [3, 6]) await grow(upTo);
  const heap = { limitBytes: 100, bytes: 0, usedBytes: (): number => heap.bytes, collect: () => undefined };
  const guard = new HeapGuard(heap, createClock(), silentLogger);
  const replay = () => replayEvents({} as ReplicatedLog, store, { index: 4, atHand: 1000 }, NEVER, guard);
  const entries = (await replay())[Symbol.asyncIterator]();
  expect((await entries.next()).value).toMatchObject({ index: 4 });
  heap.bytes = 95;
  await expect(entries.next()).rejects.toThrow("too little memory to replay");
  await expect(replay()).rejects.toThrow("too little memory to replay");
});
