// The documented ways to install, from a fresh clone, on each supported npm.
import { expect, onTestFinished, test } from "vitest";
import { Machine, README_INSTALL } from "./machine.ts";

const DEMO_END = "Allocations failed back: 2 in us, 2 in eu, 2 in ap.";
const TOOLS = [
  { npm: 10, node: 20 },
  { npm: 11, node: 22 },
  { npm: 12, node: 24 },
];

async function machineWith(tools: { npm: number; node: number }): Promise<Machine> {
  const machine = new Machine();
  onTestFinished(() => machine.remove());
  await machine.setUp(tools);
  return machine;
}

test.each(TOOLS)("the README's commands install the demo with npm $npm on Node $node", async (tools) => {
  const machine = await machineWith(tools);

  await machine.online(`${README_INSTALL}\nnpm ci && npx --no steppe version`);

  expect(await machine.offline("ls node_modules")).toBe("steppe\n");
  expect(await machine.offline("npx --no steppe demo")).toContain(DEMO_END);
});

test.each(TOOLS)("a git address installs the demo with npm $npm on Node $node", async (tools) => {
  const machine = await machineWith(tools);

  await machine.online('npm install --allow-git=root "git+file://$(realpath ../checkout)" && npx --no steppe version');

  expect(await machine.offline("npx --no steppe demo")).toContain(DEMO_END);
});

test("without libatomic, as on slim images, the package and the checkout run on Node 24", async () => {
  const machine = await machineWith({ npm: 10, node: 20 });
  const hideLibatomic = "mount --bind /dev/null /usr/lib/$(uname -m)-linux-gnu/libatomic.so.1";

  await machine.online(`${hideLibatomic}\n${README_INSTALL}`, ["unshare", "--mount"]);

  expect(await machine.offline("ls ../cache/steppe")).toMatch(/^node-24\.[\d.]+\n$/);
  for (const steppe of ["npx --no steppe", "../checkout/bin/steppe"]) {
    expect(await machine.offline(`${hideLibatomic}; ${steppe} demo`)).toContain(DEMO_END);
  }
});
