// Needs root, to mount a small disk.
import { join } from "node:path";
import { replaceFile } from "@steppe/log";
import { FileError } from "@steppe/model";
import { describe, expect, test } from "vitest";
import { createFiles } from "./files.ts";
import { smallDisk } from "./testing/small-disk.ts";

const files = createFiles();
const bytes = (text: string) => new TextEncoder().encode(text);
const textOf = async (path: string) => new TextDecoder().decode(await files.read(path));

describe("files on a disk of 64 KiB", () => {
  test("a replacement on a full disk fails with the remedy, and keeps the old content", async () => {
    using disk = smallDisk(64);
    const path = join(disk.folder, "a");
    await replaceFile(files, path, bytes("as it was"));
    const error = await replaceFile(files, path, new Uint8Array(100_000)).catch((it: unknown) => it);
    expect(error).toBeInstanceOf(FileError);
    expect(error).toMatchObject({
      code: "full",
      message: `cannot write ${path}.new: the disk is full: free some space`,
    });
    expect(await textOf(path)).toBe("as it was");
  });

  test("a replacement on a read-only disk fails, and keeps the old content", async () => {
    using disk = smallDisk(64);
    const path = join(disk.folder, "a");
    await replaceFile(files, path, bytes("as it was"));
    disk.readOnly(true);
    await expect(replaceFile(files, path, bytes("new"))).rejects.toMatchObject({ code: "read-only" });
    expect(await textOf(path)).toBe("as it was");
  });
});
