// The installed package on plain Node 20, and its first start on a current Docker.
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { Machine, README_INSTALL, ROOT } from "./machine.ts";

const machine = new Machine();

beforeAll(async () => {
  await machine.setUp({ node: 20, npm: 10 });
  await machine.online(`${README_INSTALL}
    npm install --save-dev vitest@4 testcontainers@11 @types/node@20
    npx --no steppe version
    cp node_modules/steppe/examples/testing/*.test.ts .
    cp "$ROOT/test/install/use-library.js" use-library.mjs`);
});

afterAll(() => machine.remove());

test("the README's links lead to packed files", async () => {
  const links = String.raw`grep -oP '\]\(\K(?!https?:)[^)#]+' README.md`;
  expect(await machine.offline(`cd node_modules/steppe && ls -d $(${links})`)).toContain("docs/install.md");
});

test("the types need no other package than Node's", async () => {
  const options = "--noEmit --strict --checkJs --module nodenext --target es2022 --types node";
  await machine.offline(`"$ROOT/node_modules/.bin/tsc" ${options} use-library.mjs`);
});

test("faults, the API proxy, the ledger and runChaos work on processes", async () => {
  await machine.offline("node use-library.mjs");
});

test("the examples pass", async () => {
  await machine.offline(`node node_modules/steppe/examples/testing/crash.test.mjs
    npx --no -- vitest run --exclude container.test.ts`);
});

describe("on an engine without Steppe's images, as an ordinary user", () => {
  const wrapper = [join(ROOT, "scripts/docker-engine.sh"), "--current", join(import.meta.dirname, "first-start.sh")];
  const firstStart = (script: string) => machine.online(script, wrapper);

  test("docker compose up works at the first call, and so do a rebuild and local-base/up.sh", async () => {
    const output = await firstStart(`cd node_modules/steppe/deploy
      docker compose -p steppe up --wait
      docker compose -p steppe build
      local-base/up.sh
      docker compose -p steppe down --volumes --timeout 0`);

    expect(output).toContain("Deployment completed successfully");
  });

  test("cluster up -docker works at the first call, and so do the library and testcontainers", async () => {
    const output = await firstStart(`npx --no -- steppe cluster up -docker
      npx --no -- steppe node status -region ap
      npx --no -- steppe cluster down
      node use-library.mjs containers
      TESTCONTAINERS_RYUK_DISABLED=true npx --no -- vitest run container.test.ts`);

    expect(output).toMatch(/ap-client-1 .* ready/);
  });
});
