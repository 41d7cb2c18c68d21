import { execFileSync } from "node:child_process";
import {
  linkSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { LogAppender, type LogFiles, logNumbers, logPath } from "./log-files.ts";

let root: string;
let files: LogFiles;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "steppe-log-files-"));
  files = { dir: join(root, "alloc/logs"), name: "t.stdout", filesMax: 2, fileBytesMax: 4 };
  for (const dir of [files.dir, join(root, "host")]) mkdirSync(dir, { recursive: true });
  writeFileSync(join(root, "host/t.stdout.0"), "h");
});
afterEach(() => rmSync(root, { recursive: true }));

test("log appender: skips file names at which a task has put a link, FIFO or directory", () => {
  const hosts = join(root, "host/t.stdout.0");
  const log = new LogAppender(files);
  linkSync(hosts, logPath(files, 1));
  symlinkSync(hosts, logPath(files, 2));
  execFileSync("mkfifo", [logPath(files, 3)]);
  mkdirSync(logPath(files, 4));
  log.append(Buffer.from("0000555566667"));
  log.close();
  expect(readdirSync(files.dir)).toEqual(["t.stdout.4", "t.stdout.6", "t.stdout.7"]);
  expect([readFileSync(logPath(files, 7), "utf8"), readFileSync(hosts, "utf8")]).toEqual(["7", "h"]);
});

test.each([1, 3, 100])("log appender: rotates at line ends, if reopened every %i bytes", (step) => {
  const expected = ["aaaa\nbb\n", "cccccc\n", "ddddd\neee\n", "ffffffffff", "f\ng"];
  const lined = { ...files, filesMax: 9, fileBytesMax: 10, lineBytesMax: 4 };
  const data = Buffer.from(expected.join(""));
  for (let at = 0; at < data.length; at += step) {
    const log = new LogAppender(lined);
    log.append(data.subarray(at, at + step));
    log.close();
  }
  expect(logNumbers(files).map((n) => readFileSync(logPath(files, n), "utf8"))).toEqual(expected);
});
