// Needs root, to mount a small disk.
import { readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { smallDisk } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { cutLog, FIRST, FOLLOW, storeWith } from "../testing/local-stores.ts";

test("a server that cannot store the log's snapshot on a full or read-only disk fails and keeps its data", async () => {
  using disk = smallDisk(32);
  const store = await storeWith(disk.folder, 5);
  await store.journal.close();
  writeFileSync(join(disk.folder, "filler"), Buffer.alloc(12_000));
  const filler = join(disk.folder, "more");
  for (let n = 0; ; n++) {
    try {
      writeFileSync(`${filler}-${n}`, Buffer.alloc(4096));
    } catch {
      break;
    }
  }
  await expect(store.follow(cutLog(100), FOLLOW)).rejects.toMatchObject({
    code: "full",
    message: expect.stringContaining("disk is full"),
  });
  const opened = await storeWith(disk.folder, 0);
  expect(opened.position()).toMatchObject({ identity: FIRST, last: 5 });
  await opened.journal.close();
  for (const name of readdirSync(disk.folder)) if (/^(filler|more)/.test(name)) rmSync(join(disk.folder, name));
  disk.readOnly(true);
  await expect(store.follow(cutLog(100), FOLLOW)).rejects.toMatchObject({ code: "read-only" });
  disk.readOnly(false);
  const again = await storeWith(disk.folder, 0);
  expect(again.position()).toMatchObject({ identity: FIRST, last: 5 });
  await again.follow(cutLog(100), FOLLOW);
  expect(again.position()).toMatchObject({ last: 100 });
  await again.journal.close();
});
