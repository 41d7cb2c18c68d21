import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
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
