// An operator searches docs/operating/troubleshooting.md for the message at hand, so the page must follow when one is reworded.
import { globSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { expect, test } from "vitest";

const ROOT = resolve(import.meta.dirname, "../..");

/** The code in the first column of each table headed "message", split where "…" stands for a part that varies. */
function quotedFragments(page: string): string[] {
  const tables = page.split("\n\n").filter((block) => block.startsWith("| message "));
  const quoted = tables.flatMap((table) => [...table.matchAll(/^\| `([^`]+)`/gm)]);
  return quoted.flatMap(([, message = ""]) => message.split("…").map((fragment) => fragment.trim()));
}

test("each message that docs/operating/troubleshooting.md quotes is in the source", () => {
  const source = globSync("packages/*/src/**/*.ts", { cwd: ROOT })
    .filter((path) => !/\.test\.ts$|\/testing\/|^packages\/(proto|sim)\//.test(path))
    .map((path) => readFileSync(join(ROOT, path), "utf8").replaceAll(/^\s*(\/\/|\/?\*).*$/gm, ""))
    .join("\n");
  const fragments = quotedFragments(readFileSync(join(ROOT, "docs/operating/troubleshooting.md"), "utf8"));
  expect(fragments.length).toBeGreaterThan(30);
  expect(fragments.filter((fragment) => !source.includes(fragment))).toEqual([]);
});
