// Needs /proc.
import { mkdtempDisposableSync, readdirSync, renameSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { pinInside } from "./inside-dir.ts";

test("a pinned directory is still used after its path is swapped for a link", () => {
  using root = mkdtempDisposableSync(join(tmpdir(), "steppe-inside-"));
  using outside = mkdtempDisposableSync(join(tmpdir(), "steppe-outside-"));
  using folder = pinInside(root.path, join(root.path, "a/b"), { create: true });
  renameSync(join(root.path, "a/b"), join(root.path, "moved"));
  symlinkSync(outside.path, join(root.path, "a/b"));
  writeFileSync(folder.entry("file"), "");
  expect([readdirSync(join(root.path, "moved")), readdirSync(outside.path)]).toEqual([["file"], []]);
});
