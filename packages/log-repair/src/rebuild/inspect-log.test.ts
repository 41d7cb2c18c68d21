import { mkdirSync, mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { serverFolder } from "@steppe/log";
import { expect, test } from "vitest";
import { inspectLog } from "./inspect-log.ts";

test("the directory of a server on the embedded log is refused, not shown as an empty journal", async () => {
  using dataDir = mkdtempDisposableSync(join(tmpdir(), "steppe-inspect-"));
  mkdirSync(serverFolder(dataDir.path));
  writeFileSync(join(serverFolder(dataDir.path), "log.db"), "");
  await expect(inspectLog(dataDir.path)).rejects.toThrow("is not the directory of a server that keeps a journal");
});
