// The list in docs/architecture.md of the files that a write passes is one that a newcomer can read in order.
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { expect, test } from "vitest";

const ROOT = resolve(import.meta.dirname, "../..");
const page = readFileSync(join(ROOT, "docs/architecture.md"), "utf8");
const path = [...page.matchAll(/^\| `([\w/-]+\.ts)` +\|/gm)].map(([, file = ""]) => file);
/** What an agent with the embedded log does without. */
const OF_NATS = ["log/src/journal/journaled-log.ts", "log/src/jetstream/jetstream-log.ts"];

test("path of a write, in the architecture page: a write runs through every file listed", () => {
  expect(path.filter((file) => !existsSync(join(ROOT, "packages", file)))).toEqual([]);
  const ran = execFileSync(process.execPath, [join(import.meta.dirname, "trace-write.ts")], { encoding: "utf8" });
  expect(path.filter((file) => !ran.split("\n").includes(file))).toEqual(OF_NATS);
});
