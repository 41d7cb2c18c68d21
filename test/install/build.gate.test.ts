// The package's files, laid out away from the checkout and its dependencies. None of these tests starts an agent.

import { execFile, fork } from "node:child_process";
import { once } from "node:events";
import { cpSync, globSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { writePackageTypes } from "../../scripts/lib/package-types.ts";
import { Declarations } from "../../tools/docs/declarations.ts";
import { PREVIOUS } from "../upgrade/releases.ts";
import { layOutPackage } from "./laid-out-package.ts";
import { ROOT } from "./machine.ts";

const run = promisify(execFile);
const { project, installed, dist } = await layOutPackage();
writePackageTypes(join(dist, "types"));
mkdirSync(join(project, "node_modules/@types"));
symlinkSync(join(ROOT, "node_modules/@types/node"), join(project, "node_modules/@types/node"));

afterAll(() => rmSync(project, { recursive: true }));

test("the types and the library page's examples compile without skipLibCheck, vitest and testcontainers", async () => {
  cpSync(join(import.meta.dirname, "use-library.js"), join(project, "use-library.mjs"));
  cpSync(join(import.meta.dirname, "library-types.ts"), join(project, "library-types.mts"));
  const snippets = [...readFileSync(join(ROOT, "docs/testing/library.md"), "utf8").matchAll(/^```ts\n(.*?)^```/gms)]
    .map(([, code = ""]) => code)
    .filter((code) => !/from "(vitest|testcontainers)"/.test(code));
  const [whole = "", ...parts] = snippets;
  const page = [
    'import { type AgentOptions, until } from "steppe/testing";',
    whole,
    ...parts.map((code) => `{\n${code}}`),
  ];
  writeFileSync(join(project, "page.mts"), page.join("\n"));
  const flags = "--noEmit --strict --checkJs --module nodenext --target es2022 --types node".split(" ");
  const args = [...flags, "use-library.mjs", "library-types.mts", "page.mts"];

  const { stdout } = await run(join(ROOT, "node_modules/.bin/tsc"), args, { cwd: project }).catch((error) => error);

  expect(stdout).toBe("");
  expect(parts.length).toBeGreaterThan(1);
});

test("the previous release's examples compile with strict, as the Git history has them", async () => {
  for (const name of ["vitest", "testcontainers"]) {
    symlinkSync(join(ROOT, "node_modules", name), join(project, "node_modules", name));
    onTestFinished(() => rmSync(join(project, "node_modules", name)));
  }
  await run("sh", ["-ec", `git -C "$0" archive ${PREVIOUS} examples | tar -x`, ROOT], { cwd: project });
  const cwd = join(project, "examples");
  writeFileSync(join(cwd, "package.json"), '{ "type": "module" }');
  const programs = globSync(["**/*.{ts,mts}", "testing/**/*.mjs"], { cwd });
  // The types of testcontainers' own dependencies do not pass the library check.
  const flags = "--noEmit --strict --checkJs --skipLibCheck --module nodenext --target esnext --types node".split(" ");

  const { stdout } = await run(join(ROOT, "node_modules/.bin/tsc"), [...flags, ...programs], { cwd }).catch(
    (error) => error,
  );

  expect(stdout).toBe("");
  expect(programs).toContain("testing/failover.test.ts");
});

test.each([
  ["BaseCluster", "base-cluster"],
  ["Lifecycle", "lifecycle/lifecycle"],
  ["Cluster", "backends/process/cluster"],
  ["ContainerCluster", "backends/docker/container-cluster"],
  ["ClusterRegion", "region"],
])("each member of %s that an editor offers is in the reference", (name, file) => {
  const reference = readFileSync(join(ROOT, "docs/reference/library.md"), "utf8");
  const entryWithBases = (own: string): string => {
    const entry = reference.split("\n### ").find((it) => it.startsWith(`${own}\n`)) ?? "";
    const base = /Extends\s\[(\w+)/.exec(entry)?.[1];
    return base === undefined ? entry : `${entry}\n${entryWithBases(base)}`;
  };
  const listed =
    entryWithBases(name)
      .match(/^- `[^`]+`|^Properties:(.+\n)+/gm)
      ?.join() ?? "";
  const { members = [] } = new Declarations().find(join(dist, `types/cluster/src/${file}.d.ts`), name) ?? {};
  const offered = members.flatMap(
    ({ signature }) => /^(?:(?:static|readonly|get) )*(?!constructor)(\w+)[?:(<]/.exec(signature)?.[1] ?? [],
  );

  expect(offered.length).toBeGreaterThan(5);
  expect(offered.filter((it) => !new RegExp(`\`(static )?${it}\\b`).test(listed))).toEqual([]);
});

test("the singleton watchdog starts, and acknowledges a message", async () => {
  const watchdog = fork(join(dist, "watchdog-process.js"), { execArgv: [] });
  onTestFinished(() => void watchdog.kill("SIGKILL"));

  watchdog.send({ serial: 7, signalAtMs: 0, killAtMs: 0, tasks: [] });

  expect((await Promise.race([once(watchdog, "message"), once(watchdog, "exit")]))[0]).toBe(7);
});

test("the command does not load Yarn's hooks, and keeps Node's other options", async () => {
  const hooks =
    '--require "/no such/.pnp.cjs" --require /none/.pnp.cjs --experimental-loader file:///none/.pnp.loader.mjs';
  const NODE_OPTIONS = `${hooks} --import=data:text/javascript,console.log(42)`;
  const env = { PATH: `${dirname(process.execPath)}:${process.env.PATH}`, XDG_CACHE_HOME: project, NODE_OPTIONS };

  expect((await run(join(installed, "bin/steppe"), ["version"], { env })).stdout).toMatch(/^42\nSteppe v/);
});

test("the command runs directly and through a package manager's link, and passes on its exit code", async () => {
  const { bin } = JSON.parse(readFileSync(join(installed, "package.json"), "utf8"));
  symlinkSync(join(installed, bin.steppe), join(project, "link"));
  const env = { PATH: `${dirname(process.execPath)}:${process.env.PATH}`, XDG_CACHE_HOME: project };

  for (const command of [join(installed, "bin/steppe"), join(project, "link")]) {
    await expect(run(command, ["no such", "command"], { env })).rejects.toMatchObject({
      code: 127,
      stderr: expect.stringContaining('unknown command "no such command"'),
    });
  }
});
