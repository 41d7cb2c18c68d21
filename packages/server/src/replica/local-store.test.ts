import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { LogIdentity, RegionLog } from "@steppe/log";
import { silentLogger } from "@steppe/model";
import { createFiles } from "@steppe/runtime";
import { encodeSnapshot, State } from "@steppe/state";
import { afterEach, describe, expect, onTestFinished, test } from "vitest";
import { cutLog, FIRST, FOLLOW, storeWith } from "../testing/local-stores.ts";
import { openLocalStore } from "./local-store.ts";

const REBUILT: LogIdentity = { epoch: 1, id: "b", base: 5 };

/** A log that was rebuilt from somebody's journal and has no record of its own yet. */
function rebuiltLog(): RegionLog {
  const state = new State();
  state.continueAt(REBUILT.base);
  const data = Buffer.concat([...encodeSnapshot(state)]);
  const log: Partial<RegionLog> = {
    identity: REBUILT,
    firstIndex: async () => REBUILT.base + 1,
    loadSnapshot: async () => ({ index: REBUILT.base, data }),
  };
  return log as RegionLog;
}

describe("a server that was away for long, the log no longer has what comes next", () => {
  test.each([
    ["was there once", 5],
    ["is new", 0],
  ])("%s: begins with the log's own snapshot, also when opened again", async (_, entries) => {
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

describe("a server's own copy, the region's log was rebuilt", () => {
  const folder = mkdtempSync(join(tmpdir(), "steppe-store-"));
  afterEach(() => rmSync(folder, { recursive: true, force: true }));

  test.each([
    [
      "by another server, keeps its journal beside: it may hold other records",
      false,
      ["0000000000000001.journal.0.orphaned"],
    ],
    ["by this server, keeps nothing: the log has all of it", true, []],
  ])("%s", async (_, rebuilt, kept) => {
    const store = await openLocalStore({ files: createFiles(), folder, region: "eu", logger: silentLogger });
    await store.journal.restart(FIRST, 0);
    const payload = new Uint8Array([1]);
    await store.journal.append([1, 2, 3, 4, 5].map((index) => ({ index, payload })));

    await store.follow(rebuiltLog(), { identity: REBUILT, verdict: { kind: "adopt", orphans: 0 }, rebuilt });

    expect(readdirSync(join(folder, "journal")).filter((name) => name.endsWith(".orphaned"))).toEqual(kept);
    expect(store.position()).toMatchObject({ identity: REBUILT, last: 5 });
    await store.journal.close();
  });
});
