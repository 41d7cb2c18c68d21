// The README's first commands on the oldest Node of each LTS line, with the npm that came with that Node. npm skips an
// optional package whose `engines` exclude the running Node, and the bundler's native code is such a package.
import { expect, test } from "vitest";
import { DEMO_END, machineWith, README_INSTALL } from "./machine.ts";

const OLDEST = { node: "20.16.0", npm: "10.8.1" };
const LINES = [
  OLDEST,
  { node: "22.0.0", npm: "10.5.1" },
  { node: "24.0.0", npm: "11.3.0" },
  { node: "26.0.0", npm: "11.12.1" },
];
const SETUP = "npm run --silent setup -- --without-nats 2>&1";
const LOAD_BUNDLER = `node_modules/.bin/node --input-type=module -e 'import "rolldown"'`;

test.each(LINES)("a fresh clone runs the demo and a unit test, and packs, on Node $node", async (tools) => {
  const machine = await machineWith(tools);

  await machine.online("cd ../checkout && npm run setup");
  await machine.online(README_INSTALL);

  expect(await machine.offline("cd ../checkout && npm run demo")).toContain(DEMO_END);
  await machine.offline("cd ../checkout && npx --no -- vitest run --project unit packages/runtime/src/clock.test.ts");
  expect(await machine.online("npx --no steppe version")).toContain("Steppe v");
});

test("setup names native packages that npm leaves out, installs missing ones, and later does nothing", async () => {
  const machine = await machineWith(OLDEST);
  const inCheckout = (script: string) => machine.online(`cd ../checkout\n${script}`);
  // npm also leaves out an optional package whose download fails, and exits with 0.
  const corruptLock = String.raw`sed -i '/"node_modules\/@rolldown\/binding-/,/"integrity"/ s/sha512-..../sha512-AAAA/' package-lock.json`;

  await expect(inCheckout(`${corruptLock} && ${SETUP}`)).rejects.toThrow(
    /setup: npm did not install @rolldown\/binding-linux-\w+-gnu\b/,
  );
  await inCheckout(`git checkout package-lock.json && ${SETUP}`);

  await inCheckout(`rm -r node_modules/@biomejs/cli-* node_modules/@typescript/typescript-*
    ${SETUP}
    node_modules/.bin/biome --version
    node_modules/.bin/tsc --version`);
  // What a setup leaves behind when the web UI, the first user of the bundler, cannot be built.
  await inCheckout(`rm -r node_modules/@rolldown/binding-* packages/ui/dist
    bin/steppe version
    ${LOAD_BUNDLER}`);

  expect(await inCheckout(SETUP)).toBe("");
});

test.each([OLDEST, { ...OLDEST, npm: 11 }])("npm install gives the native packages with npm $npm", async (tools) => {
  const machine = await machineWith(tools);

  await machine.online(`cd ../checkout && npm install --no-audit
    ${LOAD_BUNDLER}`);
});

test("a git address installs the command on the oldest Node", async () => {
  const machine = await machineWith(OLDEST);

  await machine.online('npm install "git+file://$(realpath ../checkout)"');

  expect(await machine.online("npx --no steppe version")).toContain("Steppe v");
});
