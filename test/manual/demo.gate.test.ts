import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { run } from "../cli/session.ts";

const ROOT = join(import.meta.dirname, "../..");

function storyOf(output: string): string[] {
  const lines = [...output.matchAll(/^ *\d+\.\d\d s +(.*)$/gm)].map(([, line = ""]) => line);
  // Either of the other regions may be the first to respond.
  return lines.map((line) =>
    line
      .replace(/http:\S+/, "<url>")
      .replace("over: ap", "over: us")
      .replace(/\b(\d+) of \1\b/, "all"),
  );
}

test("steppe demo ends as the manual shows, with every request answered", async () => {
  const shown = storyOf(readFileSync(join(ROOT, "docs/using/failover.md"), "utf8"));

  const output = await run("bin/steppe demo", { cwd: ROOT, env: process.env });

  expect(storyOf(output).slice(-shown.length), output).toEqual(shown);
  expect(output).not.toContain("[exit");
});
