import { expect, test } from "vitest";
import { readPage } from "./page.ts";
import { Terminal } from "./terminal.ts";

const EXAMPLE = /It passes, and with `(.+)` it fails:\n\n```sh\n([^`]+)\n```/;
const [, FAILING_FLAGS, COMMAND] = EXAMPLE.exec(readPage("docs/testing/overview.md")) ?? [];

test.for([
  ["passes", "", /^held +service:shop\/health: no outage.*^Passed: (?!.*\[exit)/ms],
  ["fails in eu alone", FAILING_FLAGS, /^VIOLATED +service:shop\/health: no outage.*\[exit 3\]\n$/ms],
] as const)("the overview's chaos run of the shop %s", async ([, flags, expected]) => {
  const terminal = await Terminal.open();

  expect(await terminal.run(`${COMMAND?.replace("examples/", "node_modules/steppe/examples/")} ${flags}`)).toMatch(
    expected,
  );
  await terminal.exit();
});
