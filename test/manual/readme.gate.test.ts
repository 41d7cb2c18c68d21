// The README and the first page as they run without Docker. test/docker/getting-started.gate.test.ts follows them with it.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { writePackageTypes } from "../../scripts/lib/package-types.ts";
import { followFirstPages, openProject } from "./first-pages.ts";
import { readPage } from "./page.ts";

const TSC = "npx tsc --noEmit --strict --module nodenext --target es2022 --types node --skipLibCheck";

/** Below the ports that the kernel or a scheduler hands out. */
const PORT = 17_646;
const ENV = { NOMAD_ADDR: `http://127.0.0.1:${PORT}` };

/** The pages' ports may be taken on the machine of whoever runs this. */
function onOtherPorts(page: string): string {
  return page
    .replace(/\b[456]646\b/g, (port) => `${Number(port) - 4646 + PORT}`)
    .replace(/^\$ .* cluster up .*/m, `$& -http-port ${PORT}`);
}

/** With the replacements that the page gives for a machine without Docker. */
function withoutDocker(page: string, count: number): string {
  const advice = /\*\*Without Docker,\*\*[^.]*/.exec(page)?.[0] ?? "";
  const replacements = [...advice.matchAll(/`([^`]+)` with\s`([^`]+)`/g)];
  expect(replacements).toHaveLength(count);
  return replacements.reduce((text, [, old = "", next = ""]) => text.replaceAll(old, next), page);
}

test("the README and getting-started.md without Docker print what they show, and their failover tests pass", async () => {
  const terminal = await openProject(ENV);
  const readme = onOtherPorts(withoutDocker(readPage("README.md"), 1));
  const gettingStarted = onOtherPorts(withoutDocker(readPage("docs/start/getting-started.md"), 3));
  await followFirstPages(terminal, readme, gettingStarted);

  // Only a packed package has them already.
  const types = join(terminal.cwd, "node_modules/steppe/dist/types");
  if (!existsSync(types)) writePackageTypes(types);
  expect(await terminal.run(`${TSC} *.ts`)).toBe("");
  expect(await terminal.run("npx vitest list --filesOnly")).toBe("failover.test.ts\n");
  await terminal.exit();
});
