import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";

const VITEST = join(import.meta.dirname, "../../../node_modules/vitest/vitest.mjs");
const CONFIG = `import { SkipReporter } from ${JSON.stringify(join(import.meta.dirname, "skip-reporter.ts"))};
export default { test: { globals: true, reporters: [new SkipReporter()] } };`;

test("a skipped test fails the run", () => {
  const cwd = mkdtempSync(join(tmpdir(), "steppe-skips-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  writeFileSync(join(cwd, "vitest.config.mjs"), CONFIG);
  writeFileSync(
    join(cwd, "a.test.js"),
    `test("runs", () => {});
     test.runIf(false)("by condition", () => {});
     test("midway", (context) => context.skip());`,
  );

  const { status, stderr } = spawnSync(process.execPath, [VITEST, "run"], {
    cwd,
    encoding: "utf8",
  });

  expect(stderr.match(/(?<=Unexpected skip: a.test.js > ).*/g)).toEqual(["by condition", "midway"]);
  expect(status).toBe(1);
});
