import { execFileSync } from "node:child_process";
import {
  existsSync,
  linkSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { makeExecutableInside, readInside, writeInside } from "./inside-dir.ts";

let root: string;
let outside: string;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "steppe-inside-"));
  outside = mkdtempSync(join(tmpdir(), "steppe-outside-"));
});
afterEach(() => {
  for (const folder of [root, outside]) rmSync(folder, { recursive: true });
});

test("a file is written with its parent directories and its mode", () => {
  writeInside(root, join(root, "a/b/file"), "one", { mode: 0o666 });
  writeInside(root, join(root, "a/b/file"), "two", { mode: 0o640 });
  expect(readFileSync(join(root, "a/b/file"), "utf8")).toBe("two");
  expect(statSync(join(root, "a/b/file")).mode & 0o777).toBe(0o640);
});

test("a file is written through a link that stays inside the root", () => {
  mkdirSync(join(root, "v1"));
  symlinkSync("v1", join(root, "current"));
  writeInside(root, join(root, "current/file"), "x", { mode: 0o644 });
  expect(readFileSync(join(root, "v1/file"), "utf8")).toBe("x");
});

test("a write outside the root is rejected, whether by path or through a linked directory", () => {
  const write = (path: string) => () => writeInside(root, path, "x", { mode: 0o644 });
  symlinkSync(outside, join(root, "link"));
  expect(write(join(outside, "file"))).toThrow("escapes the allocation's directory");
  expect(write(join(root, "link/file"))).toThrow("escapes the allocation's directory");
  expect(write(join(root, "link/deep/file"))).toThrow("escapes the allocation's directory");
  expect(existsSync(join(outside, "file"))).toBe(false);
});

test("a write replaces a link to an outside file, and does not follow it", () => {
  writeInside(outside, join(outside, "file"), "theirs", { mode: 0o644 });
  symlinkSync(join(outside, "file"), join(root, "file"));
  writeInside(root, join(root, "file"), "mine", { mode: 0o644 });
  expect(readFileSync(join(outside, "file"), "utf8")).toBe("theirs");
  expect(readFileSync(join(root, "file"), "utf8")).toBe("mine");
});

test("a root that is itself a link is rejected", () => {
  const task = join(root, "task");
  symlinkSync(outside, task);
  writeFileSync(join(outside, "file"), "theirs");
  expect(() => writeInside(task, join(task, "a/file"), "x", { mode: 0o644 })).toThrow("escapes");
  expect(() => readInside(task, join(task, "file"), 100)).toThrow("escapes");
  expect(readdirSync(outside)).toEqual(["file"]);
});

test("relative and absolute links that stay inside are followed, and a loop is an error", () => {
  mkdirSync(join(root, "task"));
  writeFileSync(join(root, "task/file"), "own");
  // The data directory is behind a link.
  symlinkSync(root, join(outside, "data"));
  const task = join(outside, "data/task");
  const targets = {
    back: "../task/file",
    written: join(task, "file"),
    real: realpathSync(join(root, "task/file")),
    loop: "loop",
  };
  for (const [name, target] of Object.entries(targets)) symlinkSync(target, join(task, name));
  for (const name of ["back", "written", "real"]) expect(String(readInside(task, join(task, name), 9))).toBe("own");
  expect(() => readInside(task, join(task, "loop"), 9)).toThrow("too many levels");
});

test("a FIFO or a hard link to a private file is neither read nor made executable", () => {
  writeFileSync(join(outside, "file"), "theirs", { mode: 0o600 });
  linkSync(join(outside, "file"), join(root, "hard"));
  execFileSync("mkfifo", [join(root, "fifo")]);
  expect(() => readInside(root, join(root, "hard"), 100)).toThrow("has other hard links");
  expect(() => readInside(root, join(root, "fifo"), 100)).toThrow("is not a file");
  for (const name of ["hard", "fifo"]) expect(makeExecutableInside(root, join(root, name))).toBe(false);
  expect(statSync(join(outside, "file")).mode & 0o777).toBe(0o600);
});
