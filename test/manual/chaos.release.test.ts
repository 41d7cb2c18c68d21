import { expect, test } from "vitest";
import { follow, readPage } from "./page.ts";
import { Terminal } from "./terminal.ts";

/** Masks measured times. */
function mask(output: string): string {
  return output.replace(/\b(after) [\d.]+m?s\b/g, "$1 <time>");
}

test("the commands of docs/testing/chaos.md print what the page shows", async () => {
  const page = readPage("docs/testing/chaos.md");
  const terminal = await Terminal.open();
  // The page's first example copies the job. chaos.gate.test.ts plays the rest of that example.
  expect(await terminal.run(/^cp .*/m.exec(page)?.[0] ?? "false")).toBe("");
  await follow(page, terminal, { mask });
});
