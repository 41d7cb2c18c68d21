// Runs the script under each shell that serves as /bin/sh somewhere. Busybox has its own dd, head, ls, mv and tail.
import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { closeSync, mkdirSync, mkdtempSync, openSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually } from "@steppe/runtime/internal";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { logNumbers, logPath } from "./log-files.ts";
import { LOG_WRITER_SCRIPT, LogWriter, TOOL_ENV } from "./log-writer.ts";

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

interface Writing {
  readonly filesMax: number;
  readonly first?: string;
  readonly lineBytesMax?: number;
}

async function write(shell: string, data: Buffer, writing: Writing): Promise<void> {
  const child = startWriter(shell, writing);
  child.stdin?.end(data);
  expect(await once(child, "exit")).toEqual([0, null]);
}

function startWriter(shell: string, { filesMax, first = path(0), lineBytesMax = 0 }: Writing): ChildProcess {
  if (shell === "busybox") execFileSync("busybox", ["--install", "-s", dir]);
  const fd = openSync(first, "a");
  const args = [dir, name, 0, filesMax, 1000, lineBytesMax, false].map(String);
  const child = spawn(shell, ["-c", LOG_WRITER_SCRIPT, "sh", ...args], {
    argv0: "sh",
    cwd: dir,
    env: { ...TOOL_ENV, PATH: `${dir}:${TOOL_ENV.PATH}` },
    stdio: ["pipe", "ignore", "ignore", fd],
  });
  closeSync(fd);
  return child;
}

describe.each(["sh", "bash", "busybox"])("log writer under %s", (shell) => {
  test("keeps the newest files, each filled to the limit, and begins no empty one", async () => {
    await write(shell, noise(3000), { filesMax: 2 });
    expect(kept()).toEqual([
      [1, noise(2000).subarray(1000)],
      [2, noise(3000).subarray(2000)],
    ]);
  });

  test("rotates at a line end, keeps every byte, and splits only a line that is too long", async () => {
    const line = (length: number) =>
      `\0\xff\\`
        .repeat(length)
        .slice(0, length - 1)
        .concat("\n");
    const files = [line(70).repeat(13), line(900) + line(100), line(1500).slice(0, 1000), line(1500).slice(1000)];
    await write(shell, Buffer.from(files.join(""), "latin1"), { filesMax: 9, lineBytesMax: 100 });
    expect(kept()).toEqual(files.map((it, n) => [n, Buffer.from(it, "latin1")]));
  });

  test("does not hold back an unfinished line near the limit", async () => {
    const child = startWriter(shell, { filesMax: 1, lineBytesMax: 100 });
    let written = "";
    for (const chunk of ["x".repeat(910), "password: ", "\n"]) {
      child.stdin?.write(chunk);
      written += chunk;
      await eventually(() => expect(kept()).toEqual([[0, Buffer.from(written)]]));
    }
    child.stdin?.end("next\n");
    await once(child, "exit");
    expect(kept()).toEqual([[1, Buffer.from("next\n")]]);
  });

  test("replaces a link at the next file's name", async () => {
    symlinkSync(join(dir, "other"), path(1));
    await write(shell, noise(1001), { filesMax: 1 });
    expect(kept()).toEqual([[1, noise(1001).subarray(1000)]]);
    expect(() => readFileSync(join(dir, "other"))).toThrow("ENOENT");
  });

  test("goes on reading when the disk is full", async () => {
    closeSync(openSync(path(0), "w"));
    await write(shell, noise(2_000_000), { filesMax: 1, first: "/dev/full" });
  });
});

test("a restarted task starts a new log file if the newest is full up to a line end", async () => {
  const full = `${"x".repeat(950)}\n`;
  writeFileSync(path(0), full);
  writeFileSync(join(dir, "input"), "again\n");
  const [writer, input] = [new LogWriter(join(dir, "writer")), openSync(join(dir, "input"), "r")];
  await writer.start(input, { dir, name, filesMax: 2, fileBytesMax: 1000, lineBytesMax: 100 });
  closeSync(input);
  await eventually(() => expect(writer.finishedAtMs).toBeDefined());
  expect(kept()).toEqual([full, "again\n"].map((it, n) => [n, Buffer.from(it)]));
});

test("keeps the newest file when a restarted task writes nothing, also with uutils' dd", async () => {
  // Like uutils' dd, this stand-in truncates its output file unless it is given `conv=notrunc`.
  const dd = 'case "$*" in *conv=notrunc*) ;; *) : >/dev/stdout ;; esac; exec /bin/dd "$@"';
  writeFileSync(join(dir, "dd"), `#!/bin/sh\n${dd}`, { mode: 0o755 });
  writeFileSync(path(0), "crashed");
  await write("sh", Buffer.alloc(0), { filesMax: 1 });
  expect(kept()).toEqual([[0, Buffer.from("crashed")]]);
});
