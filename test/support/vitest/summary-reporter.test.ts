import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";

const VITEST = join(import.meta.dirname, "../../../node_modules/vitest/vitest.mjs");
const CONFIG = `import { SummaryReporter } from ${JSON.stringify(join(import.meta.dirname, "summary-reporter.ts"))};
export default { test: { globals: true, tags: [{ name: "rare" }], reporters: [new SummaryReporter()] } };`;

test("a skipped test fails the run, unless a tag filter left it out", () => {
  const cwd = mkdtempSync(join(tmpdir(), "steppe-skips-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  writeFileSync(join(cwd, "vitest.config.mjs"), CONFIG);
  writeFileSync(
    join(cwd, "a.test.js"),
    `test("runs", () => {});
     test("tagged", { tags: ["rare"] }, () => {});
     test.runIf(false)("by condition", () => {});
     test("midway", (context) => context.skip());`,
  );

  const { status, stderr } = spawnSync(process.execPath, [VITEST, "run", "--tags-filter=!rare"], {
    cwd,
    encoding: "utf8",
  });

  expect(stderr.match(/(?<=Unexpected skip: a.test.js > ).*/g)).toEqual(["by condition", "midway"]);
  expect(status).toBe(1);
});
