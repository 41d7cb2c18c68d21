// Needs root, to mount a small disk.
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { silentLogger as logger } from "@steppe/model";
import { smallDisk } from "@steppe/runtime/internal";
import { describe, expect, test } from "vitest";
import { payload } from "../testing/log-contract.ts";
import { openEmbeddedLog } from "./embedded-log.ts";

describe("embedded log on a disk of 1 MiB", () => {
  test("refuses appends while the disk is full, and accepts them once there is space", async () => {
    using disk = smallDisk(1024);
    const filler = join(disk.folder, "filler");
    await writeFile(filler, new Uint8Array(300_000));
    const path = join(disk.folder, "log.db");
    const log = await openEmbeddedLog({ path, logger });
    let acknowledged = 0;
    const big = new Uint8Array(20_000);
    const error = await (async () => {
      for (;;) acknowledged = await log.append(big);
    })().catch((it: unknown) => it);
    expect(error).toMatchObject({ outcome: "refused", message: expect.stringContaining("full") });
    expect(acknowledged).toBeGreaterThan(1);
    await rm(filler);
    expect(await log.append(payload(1))).toBe(acknowledged + 1);
    await log.close();
    const again = await openEmbeddedLog({ path, logger });
    expect(await again.lastIndex()).toBe(acknowledged + 1);
    await again.close();
  });

  test("fails to open on a read-only disk, with its path in the error", async () => {
    using disk = smallDisk(1024);
    const path = join(disk.folder, "log.db");
    await (await openEmbeddedLog({ path, logger })).close();
    disk.readOnly(true);
    await expect(openEmbeddedLog({ path, logger })).rejects.toThrow(`the log at ${path}`);
  });
});
