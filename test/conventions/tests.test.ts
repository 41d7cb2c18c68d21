// The rules of docs/development/testing.md that a pattern can check.
import { existsSync, globSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { expect, test } from "vitest";

const ROOT = join(import.meta.dirname, "../..");
const read = (path: string) => readFileSync(join(ROOT, path), "utf8");
const files = globSync(["test/**/*.ts", "packages/*/src/**/{*.test.ts,testing/*.ts}"], { cwd: ROOT }).filter(
  // The fixture is a user's test.
  (path) => path !== relative(ROOT, import.meta.filename) && path !== "test/install/vitest-fixture.ts",
);
const page = read("docs/development/testing.md");

test.each([
  ["waits by `eventually` or `until`", /(?<!-)\bexpect\s*\.poll\b|\bvi\.wait(For|Until)\b/],
  ["has no timeout of its own", /["`],\s*\{[^{}]*\btimeout: [^{}]*\},\s*(async )?\(|(?<!-)\b(test|hook)Timeout\b/],
  ["is never retried", /["`],\s*\{[^{}]*\bretry: [^{}]*\},\s*(async )?\(/],
  ["imports no benchmark", /from "[./]*\/tools\/bench\//],
])("a test %s", (_rule, breach) => {
  expect(files.filter((path) => breach.test(read(path)))).toEqual([]);
});

test("each promise and claim names tests of the gate", () => {
  const section = /^## What the gate guards$(.*?)^## /ms.exec(page)?.[1] ?? "";
  const rows = section.split("\n").filter((line) => line.startsWith("|") && !/^\| (-|promise|claim)/.test(line));
  expect(rows.length).toBeGreaterThan(20);
  for (const row of rows) {
    const names = [...(row.split("|").at(-2) ?? "").matchAll(/`([^`]+)`/g)].map(([, name]) => name);
    expect(names, row).not.toEqual([]);
    for (const name of names) {
      const path = `${name?.startsWith("packages/") ? "" : "test/"}${name}.gate.test.ts`;
      expect(existsSync(join(ROOT, path)), path).toBe(true);
    }
  }
});

test("the page describes each directory of test/ and tools/", () => {
  const directories = globSync("{test,tools}/*/", { cwd: ROOT });
  expect(directories.filter((path) => !page.includes(`| \`${path}\``))).toEqual([]);
});
