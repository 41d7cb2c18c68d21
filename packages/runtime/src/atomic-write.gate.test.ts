import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { writeAtomic } from "./atomic-write.ts";
import { smallDisk } from "./internal.ts";

describe("atomic writes on a disk of 64 KiB", () => {
  test.each([true, false])("a full disk gives ENOSPC, and leaves the file unchanged (sync %s)", (sync) => {
    using disk = smallDisk(64);
    const path = join(disk.folder, "state.json");
    writeAtomic(path, "as it was", { sync });
    expect(() => writeAtomic(path, "x".repeat(100_000), { sync })).toThrow("ENOSPC");
    expect(readFileSync(path, "utf8")).toBe("as it was");
    expect(readdirSync(disk.folder)).toEqual(["state.json"]);
    writeAtomic(path, "new", { sync });
    expect(readFileSync(path, "utf8")).toBe("new");
  });

  test("a read-only disk gives EROFS, and leaves the file unchanged", () => {
    using disk = smallDisk(64);
    const path = join(disk.folder, "state.json");
    writeAtomic(path, "as it was");
    disk.readOnly(true);
    expect(() => writeAtomic(path, "new")).toThrow("EROFS");
    expect(readFileSync(path, "utf8")).toBe("as it was");
  });
});
