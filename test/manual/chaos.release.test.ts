import { test } from "vitest";
import { follow, readPage } from "./page.ts";
import { Terminal } from "./terminal.ts";

/** Masks measured times, and how many writes a run made. */
function mask(output: string): string {
  return output
    .replace(/^ *\d+\.\ds {2}/gm, "<time>  ")
    .replace(/\b(outage|at|down for|after) [\d.]+m?s\b/g, "$1 <time>")
    .replace(/\([\d.]+ms\)/g, "(<time>)")
    .replace(/of \d+ acknowledged/g, "of <some> acknowledged");
}

test("the commands of docs/testing/chaos.md print what the page shows", async () => {
  const page = readPage("docs/testing/chaos.md");
  await follow(page.slice(page.indexOf("## Test your service's failover")), await Terminal.open(), { mask });
});
