import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { LogIdentity, RegionLog } from "@steppe/log";
import { silentLogger } from "@steppe/model";
import { ChangeKeys, WriteVariable } from "@steppe/proto";
import { createFiles } from "@steppe/runtime";
import { blanks, decodeSnapshot, encodeSnapshot, tableDigests } from "@steppe/state";
import { Ledger, rewriteSnapshot } from "@steppe/state/internal";
import { expect, onTestFinished, test } from "vitest";
import { aboutOf } from "../compaction/snapshot-state.ts";
import { openLocalStore } from "../replica/local-store.ts";
import { MemoryLog } from "../testing/memory-log.ts";
import { readCompleteSnapshot } from "./incomplete-snapshots.ts";

const IDENTITY: LogIdentity = { epoch: 0, id: "", base: 0 };
const FOLLOW = { identity: IDENTITY, verdict: { kind: "follow" }, rebuilt: false } as const;

// Entry 2 makes a key, and entry 4 an encrypted variable.
const ledger = new Ledger(0);
const Variable = { Namespace: "default", Path: "db", Items: blanks(1), Sealed: { KeyID: "k", Data: Buffer.of(1) } };
const NOTHING = { $case: "Barrier", value: { Keys: undefined } } as const;
const SNAPSHOTS = [
  NOTHING,
  { $case: "Barrier", value: { Keys: ChangeKeys.create({ Put: [{ KeyID: "k", State: "active" }] }) } } as const,
  NOTHING,
  { $case: "WriteVariable", value: WriteVariable.create({ Variable }) } as const,
  NOTHING,
].map((command) => {
  ledger.run(command);
  return Buffer.concat([...encodeSnapshot(ledger.state)]);
});

/** The snapshot at `index`, as a release of the given log version would have written it. */
function snapshotAt(index: number, version: 1 | 4): Uint8Array {
  return rewriteSnapshot(SNAPSHOTS[index - 1] as Uint8Array, ({ $case, value }) => {
    if ($case === "Header") Object.assign(value, { Format: 1, TableDigests: {} });
    if ($case === "Header" && version === 1) value.Keys = [];
    if ($case === "Variable" && version === 1) value.Sealed = undefined;
    return $case !== "Acl";
  });
}

async function logWith(snapshot: Uint8Array, cut: number): Promise<RegionLog> {
  const log = new MemoryLog();
  for (const entry of ledger.entries) await log.append(entry);
  await log.saveSnapshot(decodeSnapshot(snapshot).index, snapshot);
  await log.truncate(cut);
  return Object.assign(log, { identity: IDENTITY }) as unknown as RegionLog;
}

/** The store of a server of log version 1, with snapshots at `indexes` and a journal of entries `from + 1` to `to`. */
async function storeWith(indexes: readonly number[], from: number, to: number) {
  const folder = mkdtempSync(join(tmpdir(), "steppe-store-"));
  const options = { files: createFiles(), folder, region: "eu", logger: silentLogger };
  const old = await openLocalStore(options);
  await old.journal.restart(IDENTITY, from);
  await old.journal.append(ledger.entries.map((payload, n) => ({ index: n + 1, payload })).slice(from, to));
  for (const data of indexes.map((index) => snapshotAt(index, 1))) {
    await old.snapshots.save(aboutOf(decodeSnapshot(data), "eu", IDENTITY), [data]);
  }
  await old.journal.close();
  const store = await openLocalStore(options);
  onTestFinished(async () => {
    await store.journal.close();
    rmSync(folder, { recursive: true });
  });
  return { store, folder };
}

test.each([
  ["placeholders", 5, 5, "the values of variable db"],
  ["the entry that made a key", 3, 1, "root key k"],
  ["a later entry that uses a key", 3, 3, "root key k"],
])("the log's snapshot is found incomplete by %s", async (_, index, cut, missing) => {
  const load = async (version: 1 | 4, cutAt: number) =>
    readCompleteSnapshot(
      await logWith(snapshotAt(index, version), cutAt),
      async () => false,
      silentLogger,
      async (it) => it,
    );
  await expect(load(1, cut)).rejects.toThrow(`lacks ${missing}`);
  expect(await load(1, 0)).toBeUndefined();
  expect(await load(4, cut)).toMatchObject({ index });
});

test.each([
  ["its whole journal", [5], 0, 5, 1],
  ["its previous snapshot", [1, 5], 1, 5, 1],
  ["the log's snapshot", [4, 5], 4, 5, 4],
  ["the log's snapshot, which alone shows the loss", [3], 2, 3, 4],
] as const)("a server with an incomplete snapshot recovers from %s", async (_, indexes, from, to, version) => {
  const { store, folder } = await storeWith(indexes, from, to);
  writeFileSync(join(folder, "snapshots/backup.snapshot"), "an operator's file");
  await store.follow(await logWith(snapshotAt(5, version), 3), FOLLOW);
  expect(tableDigests(await store.loadAll())).toEqual(tableDigests(ledger.state));
  expect(readdirSync(join(folder, "snapshots"))).toContain("backup.snapshot");
});

test("without a complete copy, a server neither follows nor rebuilds until an operator accepts the loss", async () => {
  const { store, folder } = await storeWith([4], 4, 5);
  const log = await logWith(snapshotAt(5, 1), 4);
  await expect(store.follow(log, FOLLOW)).rejects.toThrow("accept-incomplete-snapshot");
  await expect(store.loadAll()).rejects.toThrow("accept-incomplete-snapshot");
  writeFileSync(join(folder, "accept-incomplete-snapshot"), "");
  await store.follow(log, FOLLOW);
  expect((await store.loadAll()).index).toBe(5);
});
