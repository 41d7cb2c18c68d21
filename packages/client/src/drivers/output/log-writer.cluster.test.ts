/** @module-tag system */
// The script under each shell that is some system's /bin/sh. Busybox brings its own dd, ls and mv.
import { execFileSync, spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { closeSync, mkdirSync, mkdtempSync, openSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { logNumbers, logPath } from "./log-files.ts";
import { LOG_WRITER_SCRIPT, TOOL_ENV } from "./log-writer.ts";

const name = "-a task*.stdout";
const noise = (length: number) => createHash("shake256", { outputLength: length }).digest();
let dir: string;

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "steppe-writer-"));
  mkdirSync(join(dir, "next"));
});
afterEach(() => rmSync(dir, { recursive: true }));

const path = (n: number) => logPath({ dir, name }, n);
const kept = () => logNumbers({ dir, name }).map((n) => [n, readFileSync(path(n))]);

async function write(shell: string, data: Buffer, filesMax: number, first = path(0)): Promise<void> {
  if (shell === "busybox") execFileSync("busybox", ["--install", "-s", dir]);
  const fd = openSync(first, "a");
  const child = spawn(shell, ["-c", LOG_WRITER_SCRIPT, "sh", dir, name, "0", String(filesMax), "1000"], {
    argv0: "sh",
    cwd: dir,
    env: { ...TOOL_ENV, PATH: `${dir}:${TOOL_ENV.PATH}` },
    stdio: ["pipe", "ignore", "ignore", fd],
  });
  closeSync(fd);
  child.stdin?.end(data);
  expect(await once(child, "exit")).toEqual([0, null]);
}

describe.each(["sh", "bash", "busybox"])("log writer under %s", (shell) => {
  test("keeps the newest files, each filled to the limit, and begins no empty one", async () => {
    await write(shell, noise(3000), 2);
    expect(kept()).toEqual([
      [1, noise(2000).subarray(1000)],
      [2, noise(3000).subarray(2000)],
    ]);
  });

  test("replaces a link at the next file's name", async () => {
    symlinkSync(join(dir, "other"), path(1));
    await write(shell, noise(1001), 1);
    expect(kept()).toEqual([[1, noise(1001).subarray(1000)]]);
    expect(() => readFileSync(join(dir, "other"))).toThrow("ENOENT");
  });

  test("goes on reading when the disk is full", async () => {
    closeSync(openSync(path(0), "w"));
    await write(shell, noise(2_000_000), 1, "/dev/full");
  });
});

test("keeps the newest file when a restarted task writes nothing, also with uutils' dd", async () => {
  // Like that dd, this one cuts its output at its own offset unless it is told not to.
  const dd = 'case "$*" in *conv=notrunc*) ;; *) : >/dev/stdout ;; esac; exec /bin/dd "$@"';
  writeFileSync(join(dir, "dd"), `#!/bin/sh\n${dd}`, { mode: 0o755 });
  writeFileSync(path(0), "crashed");
  await write("sh", Buffer.alloc(0), 1);
  expect(kept()).toEqual([[0, Buffer.from("crashed")]]);
});
