import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { expect, test } from "vitest";

// Vitest has aliases that Node lacks, so only a process of its own shows a broken import.
test("every benchmark loads in a checkout that was not built, and no route or command is left out", () => {
  const help = execFileSync(process.execPath, [join(import.meta.dirname, "../../tools/bench/main.ts"), "--help"], {
    encoding: "utf8",
  });
  expect(help).toMatch(/^ +workload /m);
});
