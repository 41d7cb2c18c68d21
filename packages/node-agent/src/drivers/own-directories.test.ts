import { mkdirSync, mkdtempSync, renameSync, rmSync, statSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { contextOf } from "../testing/fixtures.ts";
import { prepareOwnDirectories } from "./own-directories.ts";

const DIRECTORIES = ["alloc", "alloc/logs", "t", "t/local", "t/secrets", "t/tmp"];
let dir: string;

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "steppe-own-"));
  for (const name of DIRECTORIES) mkdirSync(join(dir, name), { mode: 0o750 });
});
afterEach(() => rmSync(dir, { recursive: true }));

const modeOf = (name: string): number => statSync(join(dir, name)).mode & 0o777;

function prepare(): void {
  prepareOwnDirectories(contextOf(join(dir, "t"), { sharedDir: join(dir, "alloc"), logsDir: join(dir, "alloc/logs") }));
}

test("the secrets directory is accessible to the task's user, inside a private task directory", () => {
  prepare();
  expect([modeOf("t"), modeOf("t/secrets")]).toEqual([0o700, 0o777]);
});

test.each(DIRECTORIES)("a link in place of %s is refused, and its target keeps its mode", (name) => {
  renameSync(join(dir, name), join(dir, "target"));
  symlinkSync(join(dir, "target"), join(dir, name));
  const before = modeOf("target");
  expect(prepare).toThrow(`${name} was replaced by a symbolic link`);
  expect(modeOf("target")).toBe(before);
});
