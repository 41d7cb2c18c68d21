// The README's installation, from a fresh clone of the last commit.
import { expect, onTestFinished, test } from "vitest";
import { Machine, README_INSTALL } from "./machine.ts";

test("npm pack and npm install give the command and steppe/testing on Node 20", async () => {
  const machine = new Machine();
  onTestFinished(() => machine.remove());
  await machine.setUp({ node: 20, npm: 10 });
  await machine.addNatsServer();

  await machine.online(README_INSTALL);

  // The first call downloads the Node that servers need.
  expect(await machine.online("npx --no steppe version")).toContain("Steppe v");
  expect(await machine.offline("node node_modules/steppe/examples/testing/crash.test.mjs")).toContain("pass 1");
});
