// Needs root, to mount a small disk.
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { smallDisk } from "@steppe/runtime/internal";
import { describe, expect, test } from "vitest";
import { LOG, open, readAll, records, textOf } from "../testing/journals.ts";

describe("journal on a disk of 64 KiB", () => {
  test("keeps its durable records on a full disk, and continues after a repair once there is space", async () => {
    using disk = smallDisk(64);
    writeFileSync(join(disk.folder, "filler"), Buffer.alloc(30_000));
    const folder = join(disk.folder, "journal");
    const journal = await open(folder);
    await journal.restart(LOG, 0);
    let written = 0;
    const error = await (async () => {
      for (;;) {
        await journal.append(records(written + 1, written + 1, 1000));
        written += 1;
      }
    })().catch((it: unknown) => it);
    expect(error).toMatchObject({ code: "full" });
    expect(journal.last).toBe(written);
    await expect(journal.append(records(written + 1, written + 1))).rejects.toThrow("repaired first");

    await journal.repair();
    rmSync(join(disk.folder, "filler"));
    await journal.append(records(written + 1, written + 2, 1000));
    await journal.close();
    expect(textOf(await readAll(await open(folder)))).toEqual(textOf(records(1, written + 2, 1000)));
  });

  test("reports a read-only disk, and keeps its durable records", async () => {
    using disk = smallDisk(64);
    const folder = join(disk.folder, "journal");
    const journal = await open(folder);
    await journal.restart(LOG, 0);
    await journal.append(records(1, 3));
    await journal.close();
    disk.readOnly(true);
    await expect(journal.append(records(4, 4))).rejects.toMatchObject({ code: "read-only" });
    disk.readOnly(false);
    await journal.repair();
    await journal.append(records(4, 4));
    expect((await readAll(journal)).length).toBe(4);
  });
});
