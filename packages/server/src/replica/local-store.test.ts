import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { State } from "@steppe/state";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { cutLog, FIRST, FOLLOW, storeWith } from "../testing/local-stores.ts";

describe("when the log is truncated past a server's last entry", () => {
  test.each([
    ["has old entries", 5],
    ["is new", 0],
  ])("a server that %s starts from the log's snapshot, also after reopening", async (_, entries) => {
    const folder = mkdtempSync(join(tmpdir(), "steppe-store-"));
    onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
    const store = await storeWith(folder, entries);
    await store.follow(cutLog(100), FOLLOW);
    expect(store.position()).toMatchObject({ identity: FIRST, last: 100 });
    await store.journal.append([{ index: 101, payload: new Uint8Array([1]) }]);
    await store.journal.close();
    const again = await storeWith(folder, 0);
    expect(again.position()).toMatchObject({ identity: FIRST, last: 101 });
    expect((await again.loadSnapshot()).index).toBe(100);
    await again.journal.close();
  });
});

test.each([
  ["uses its copy if it has created that log", FIRST, 0],
  ["downloads the snapshot if another server's log has won", { ...FIRST, id: "lost" }, 1],
])("after a restart, a server %s", async (_, created, downloads) => {
  const folder = mkdtempSync(join(tmpdir(), "steppe-store-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const before = await storeWith(folder, 5);
  const state = new State();
  state.continueAt(100);
  await before.saveIncoming(state, created);
  await before.journal.close();

  const [store, log] = [await storeWith(folder, 0), cutLog(100)];
  expect(store.position()).toMatchObject({ last: 5 });
  const download = vi.spyOn(log, "loadSnapshot");
  await store.follow(log, FOLLOW);
  expect(download).toHaveBeenCalledTimes(downloads);
  expect(store.about).toMatchObject({ index: 100, log: FIRST });
  expect(readdirSync(join(folder, "snapshots"))).toEqual(["0000000000000100.snapshot"]);
  await store.journal.close();
});
