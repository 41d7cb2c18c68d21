// Needs /proc.
import { mkdirSync, mkdtempDisposableSync, readdirSync, renameSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { LogAppender } from "./log-files.ts";

test("log appender: stays in its directory when that is swapped for a link", () => {
  using root = mkdtempDisposableSync(join(tmpdir(), "steppe-log-files-"));
  const [moved, host] = [join(root.path, "alloc/moved"), join(root.path, "host")];
  const files = { dir: join(root.path, "alloc/logs"), name: "t.stdout", filesMax: 2, fileBytesMax: 4 };
  for (const dir of [files.dir, host]) mkdirSync(dir, { recursive: true });
  writeFileSync(join(host, "t.stdout.0"), "h");
  const log = new LogAppender(files);
  renameSync(files.dir, moved);
  symlinkSync(host, files.dir);
  log.append(Buffer.from("000011112"));
  log.close();
  expect(readdirSync(moved)).toEqual(["t.stdout.1", "t.stdout.2"]);
  expect(readdirSync(host)).toEqual(["t.stdout.0"]);
  expect(() => new LogAppender(files)).toThrow("escapes");
});
