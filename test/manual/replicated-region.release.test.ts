import { test } from "vitest";
import { follow, movePorts, readPage } from "./page.ts";
import { Terminal } from "./terminal.ts";

const PORTS = [4646, 4647, 4648, 5646, 5647, 5648, 6646, 6647, 6648, 7646];

/** Masks which server leads, and whether a follower has the very last entry yet. */
function mask(output: string): string {
  return output
    .replace(/^(server\d\.global) {2}(true|false) {2}/gm, "$1  <leads>  ")
    .replace(/(leader|follower) {2}(true|false) {2}\d+$/gm, "<online>");
}

test("the commands of docs/operating/replicated-region.md print what the page shows", async () => {
  const moved = await movePorts(PORTS);
  const terminal = await Terminal.open({ NOMAD_ADDR: moved("http://127.0.0.1:4646") });
  await follow(moved(readPage("docs/operating/replicated-region.md")), terminal, { mask });
});
