import {
  appendFileSync,
  closeSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { copyTruncate } from "./copy-truncate.ts";

const limits = { filesMax: 2, fileBytesMax: 10 };
let dir: string;

beforeEach(() => {
  dir = mkdtempSync(join(realpathSync(tmpdir()), "steppe-logs-"));
});
afterEach(() => rmSync(dir, { recursive: true }));

const content = () => Object.fromEntries(readdirSync(dir).map((file) => [file, readFileSync(join(dir, file), "utf8")]));

test("log rotation: a writer that keeps its file open continues in the newest file", () => {
  const writer = openSync(join(dir, "t.stdout.0"), "a");
  for (const line of ["first-line\n", "second-line\n", "third-line\n"]) {
    writeSync(writer, line);
    copyTruncate({ dir, name: "t.stdout", ...limits });
  }
  writeSync(writer, "end\n");
  closeSync(writer);
  expect(content()).toEqual({ "t.stdout.2": "third-line\n", "t.stdout.3": "end\n" });
});

test("log rotation: a file below the limit and another task's file are left alone", () => {
  appendFileSync(join(dir, "t.stdout.0"), "short\n");
  appendFileSync(join(dir, "t.stdout.stdout.0"), "a line of another task\n");
  copyTruncate({ dir, name: "t.stdout", ...limits });
  expect(content()).toEqual({ "t.stdout.0": "short\n", "t.stdout.stdout.0": "a line of another task\n" });
});

test("log rotation: the target of a link in a log file's place is not emptied", () => {
  appendFileSync(join(dir, "notes"), "more than the limit\n");
  symlinkSync(join(dir, "notes"), join(dir, "t.stdout.0"));
  copyTruncate({ dir, name: "t.stdout", ...limits });
  expect(content().notes).toBe("more than the limit\n");
});
