// `steppe/vitest` in a user's project.

import { execFile } from "node:child_process";
import { cpSync, globSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify, stripVTControlCharacters } from "node:util";
import { DEADLINE_MS } from "@steppe/runtime/internal";
import { expect, onTestFinished, test } from "vitest";
import { layOutPackage } from "./laid-out-package.ts";
import { ROOT } from "./machine.ts";

test("the vitest fixture closes each cluster, and keeps and names only a failed test's logs", async () => {
  const { project } = await layOutPackage();
  onTestFinished(() => rmSync(project, { recursive: true }));
  symlinkSync(join(ROOT, "node_modules/vitest"), join(project, "node_modules/vitest"));
  cpSync(join(import.meta.dirname, "vitest-fixture.ts"), join(project, "fixture.test.ts"));
  const env = { ...process.env, TMPDIR: mkdtempSync(join(tmpdir(), "steppe-fixture-")) };
  onTestFinished(() => rmSync(env.TMPDIR, { recursive: true }));

  const vitest = [join(ROOT, "node_modules/.bin/vitest"), "run"];
  const deadlines = [`--testTimeout=${DEADLINE_MS}`, `--expect.poll.timeout=${DEADLINE_MS}`];
  const reporters = ["--reporter=json", "--outputFile=out.json", "--reporter=default"];
  const { stderr } = await promisify(execFile)(
    join(ROOT, "scripts/isolated.sh"),
    [...vitest, ...deadlines, ...reporters],
    {
      cwd: project,
      env,
    },
  ).catch((error) => error);

  const [{ assertionResults }] = JSON.parse(readFileSync(join(project, "out.json"), "utf8")).testResults;
  expect(assertionResults, stderr).toMatchObject(
    ["passed", "failed", "failed", "failed", "passed", "failed", "passed", "passed"].map((status) => ({ status })),
  );
  const [logs = "", ...others] = globSync(join(project, "logs/*")).sort();
  expect(others).toHaveLength(1);
  expect(globSync(join(project, "shared-logs/*/us-server-1.log"))).toHaveLength(1);
  expect(globSync(join(env.TMPDIR, "steppe-cluster-*"))).toEqual([]);
  expect(stripVTControlCharacters(stderr)).toMatch(/timed out.*\njob wait is not healthy yet:\n.*cannot start yet/s);
  expect(stripVTControlCharacters(stderr)).toContain(
    `to have a length of 2 but got 1\nThe cluster's logs are in ${logs}\n`,
  );
  expect(globSync("**/*.log", { cwd: logs })).toEqual(
    expect.arrayContaining(["us-server-1.log", expect.stringContaining("greet.stdout")]),
  );
});
