// The installed package on plain Node 20, and its first start on a current Docker.
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { INSTALL_TARBALL, Machine, ROOT } from "./machine.ts";

const TSC = '"$ROOT/node_modules/.bin/tsc" --noEmit --strict --checkJs --module nodenext --target es2022 --types node';

const machine = new Machine();

beforeAll(async () => {
  await machine.setUp({ node: 20, npm: 10 });
  await machine.addNatsServer();
  await machine.online(`${INSTALL_TARBALL}
    npm install --save-dev @types/node@20
    cp "$ROOT/test/install/use-library.js" use-library.mjs
    cp -R . ../without-testcontainers
    npm install --save-dev vitest@4 testcontainers@11
    cp node_modules/steppe/examples/testing/*.test.ts .`);
});

afterAll(() => machine.remove());

test("the README's links lead to packed files", async () => {
  const links = String.raw`grep -oP '\]\(\K(?!https?:)[^)#]+' README.md`;
  expect(await machine.offline(`cd node_modules/steppe && ls -d $(${links})`)).toContain("docs/start/install.md");
});

test("the types need no other package than Node's", async () => {
  await machine.offline(`cd ../without-testcontainers && ${TSC} use-library.mjs`);
});

test("the types work with those of testcontainers", async () => {
  await machine.offline(`${TSC} use-library.mjs && ${TSC} --skipLibCheck joined-container.test.ts`);
});

test("the examples for vitest compile", async () => {
  await machine.offline(`${TSC} {failover,retry}.test.ts node_modules/steppe/examples/testing/image/*.mts`);
});

test("without testcontainers and vitest the library loads, and SteppeContainer says how to install it", async () => {
  const script = `import { SteppeContainer } from "steppe/testing";
    await new SteppeContainer().start().catch((error) => console.log(error.message));`;

  const output = await machine.offline(`cd ../without-testcontainers && node --input-type=module -e '${script}'`);

  expect(output).toContain("npm install --save-dev testcontainers");
});

test("the examples for vitest pass", async () => {
  await machine.offline(`npx --no -- vitest run --exclude '*container.test.ts'`);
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
      TESTCONTAINERS_RYUK_DISABLED=true npx --no -- vitest run container.test.ts joined-container.test.ts`);

    expect(output).toMatch(/ap-client-1 .* ready/);
  });
});
