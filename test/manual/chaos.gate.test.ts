import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { ChaosResult } from "@steppe/chaos";
import { expect, test } from "vitest";
import { play, readPage } from "./page.ts";
import { Terminal } from "./terminal.ts";

const EXAMPLE = /It passes, and with `(.+)` it fails:\n\n```sh\n([^`]+)\n```\n\n```text\n([^`]+)```/;
const [, FAILING_FLAGS, COMMAND, SHOWN = ""] = EXAMPLE.exec(readPage("docs/testing/chaos.md")) ?? [];

async function runShop(flags = ""): Promise<{ output: string; result: ChaosResult }> {
  const terminal = await Terminal.open();
  const output = await terminal.run(`${COMMAND} ${flags}`);
  await terminal.exit();
  expect(output).toContain("Report: out/index.html");
  return { output, result: JSON.parse(readFileSync(join(terminal.cwd, "out/result.json"), "utf8")) };
}

test("the first example of docs/testing/chaos.md passes", async () => {
  const { output } = await runShop();
  expect(output).toMatch(/^held +service:shop\/health: no outage.*^Passed: (?!.*\[exit)/ms);
});

test("the first example of docs/testing/chaos.md fails in eu alone, as the page shows", async () => {
  const { output, result } = await runShop(FAILING_FLAGS);
  expect(output).toMatch(
    /^VIOLATED +service:shop\/health: no outage longer than 5s.*at .*still down at the end.*\[exit 3\]\n$/ms,
  );
  await play([{ kind: "command", command: "", output: SHOWN }], { run: async () => output, save() {}, logs: () => "" });
  const leader = expect.stringMatching(/^us\/server-\d$/);
  expect(result.regions[0]?.samples).toContainEqual({ atMs: expect.any(Number), leader, allocations: 0 });
  expect(result.logs.map(({ name }) => name)).toContain("eu/server-1");
  expect(result.ledger).toMatchObject({ lost: 0, unchecked: 0 });
});
