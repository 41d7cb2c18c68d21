import { mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { saveTaskLogs } from "./task-logs.ts";

test("only task logs are copied from a node's disk, and a wiped disk causes no error", async () => {
  const root = mkdtempSync(join(tmpdir(), "steppe-task-logs-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const allocation = join(root, "alloc/3f2b8c1e-7a4d-4e9b-8c55-0d1e2f3a4b5c");
  for (const file of [
    "alloc/logs/web.stdout.0",
    "alloc/logs/web.stderr.1",
    "alloc/data/a.stdout.0",
    "web/secrets/key",
  ]) {
    mkdirSync(dirname(join(allocation, file)), { recursive: true });
    writeFileSync(join(allocation, file), file);
  }
  symlinkSync("../../web/secrets/key", join(allocation, "alloc/logs/link.stdout.0"));

  await saveTaskLogs({ path: join(root, "alloc") }, join(root, "out"));
  await saveTaskLogs({ path: join(root, "wiped") }, join(root, "out"));

  expect(readdirSync(join(root, "out/3f2b8c1e")).sort()).toEqual(["web.stderr.1.log", "web.stdout.0.log"]);
});
