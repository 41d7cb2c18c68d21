// The documented ways to install, from a fresh clone.
import { expect, test } from "vitest";
import { DEMO_END, GET_TARBALL, INSTALL_TARBALL, machineWith, README_INSTALL } from "./machine.ts";

/** oldest-node.release.test.ts covers both ways with npm 10, and the README's commands with npm 11. */
const NEWEST = { npm: 12, node: 24 };

test("the README's commands install the demo with npm 12 on Node 24", async () => {
  const machine = await machineWith(NEWEST);

  await machine.online(`${README_INSTALL}\nnpm ci && npx --no steppe version`);

  expect(await machine.offline("ls node_modules")).toBe("steppe\n");
  expect(await machine.offline("npx --no steppe demo")).toContain(DEMO_END);
});

test("a git address installs the demo with npm 12 on Node 24", async () => {
  const machine = await machineWith(NEWEST);

  await machine.online('npm install --allow-git=root "git+file://$(realpath ../checkout)" && npx --no steppe version');

  expect(await machine.offline("npx --no steppe demo")).toContain(DEMO_END);
});

test("without libatomic, as on slim images, the package and the checkout run on Node 24", async () => {
  const machine = await machineWith({ npm: 10, node: 20 });
  const hideLibatomic = "mount --bind /dev/null /usr/lib/$(uname -m)-linux-gnu/libatomic.so.1";

  await machine.online(`${hideLibatomic}\n${README_INSTALL}`, ["unshare", "--mount"]);

  expect(await machine.offline("ls ../cache/steppe")).toMatch(/^node-24\.[\d.]+\nnode-versions\n$/);
  for (const steppe of ["npx --no steppe", "../checkout/bin/steppe"]) {
    expect(await machine.offline(`${hideLibatomic}; ${steppe} demo`)).toContain(DEMO_END);
  }
});

test("Yarn 4 with either linker, and pnpm, run the command and the library", async () => {
  const machine = await machineWith({ npm: 11, node: 24 });
  await machine.online(`${GET_TARBALL}
    npm install --prefix ../managers @yarnpkg/cli-dist@4 pnpm@10`);
  const managers = {
    pnp: "env YARN_NODE_LINKER=pnp yarn",
    "node-modules": "env YARN_NODE_LINKER=node-modules yarn",
    pnpm: "pnpm",
  };

  for (const [name, manager] of Object.entries(managers)) {
    const output = await machine.offline(`export PATH="$(realpath ../managers/node_modules/.bin):$PATH"
      export YARN_ENABLE_TELEMETRY=0 YARN_GLOBAL_FOLDER="$XDG_CACHE_HOME/yarn"
      mkdir "../with ${name}" && cd "../with ${name}" && echo {} >package.json
      ${manager} add "steppe@file:$(echo ../project/steppe-*.tgz)"
      ${manager} steppe demo
      cp "$ROOT/examples/testing/crash.test.mjs" . && ${manager} node crash.test.mjs
      ${manager} steppe no-such-command || echo "exit code $?"`);

    expect(output, name).toContain(DEMO_END);
    expect(output, name).toContain("exit code 127");
  }
});

test("on Node 24.0, requests that offer HTTP/2 are answered", async () => {
  const machine = await machineWith({ npm: 11, node: "24.0.2" });
  await machine.online(INSTALL_TARBALL);

  const output = await machine.offline(`node_modules/.bin/steppe agent -dev >/dev/null 2>&1 &
    ask() { curl --silent --fail --http2 --retry 60 --retry-delay 1 --retry-connrefused "$@"; }
    ask -X PUT -d '{"Items": {"k": "offered"}}' http://127.0.0.1:4646/v1/var/a >/dev/null
    ask http://127.0.0.1:4646/v1/var/a`);

  expect(output).toContain('"k":"offered"');
});
