// A wall clock can jump, so durations are measured with `performance.now()` or a clock's `monotonicMs`.
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";

const PACKAGES = join(import.meta.dirname, "../../packages");

/** These compare the wall clock with a time that only a wall clock gives. */
const EXCEPTIONS = {
  "times of files": [
    "cluster/src/folder/manifest.ts",
    "cluster/src/host/command.ts",
    "cluster/src/logs/kept-logs.ts",
    "node-agent/src/alloc/store.ts",
    "node-agent/src/drivers/output/log-writer.ts",
  ],
  "stamps that other processes read or wrote": [
    "chaos/src/run/disk-effects.ts",
    "chaos/src/run/injector.ts",
    "chaos/src/run/task-watcher.ts",
    "chaos/src/target/log-clock.ts",
    "cluster/src/ledger/entries.ts",
    "rpc/src/grpc-server.ts",
  ],
  "ages that are only shown": [
    "cli/src/commands/acl/token.ts",
    "cli/src/output/time.ts",
    "ui/src/api/read.ts",
    "ui/src/pages/regions/copied-summary.ts",
  ],
};

test("no duration is measured with Date.now()", () => {
  const compared = /Date\.now\(\) [-<>]| [-<>]=? \(?Date\.now\(\)/;
  const found = globSync("*/src/**/*.{ts,tsx}", { cwd: PACKAGES })
    .filter((path) => !/\.test\.tsx?$|\/testing\//.test(path))
    .filter((path) => compared.test(readFileSync(join(PACKAGES, path), "utf8")));
  expect(found.sort()).toEqual(Object.values(EXCEPTIONS).flat().sort());
});
