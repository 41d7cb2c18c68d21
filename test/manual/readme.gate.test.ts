// The README's transcripts, and the first page as it runs without Docker.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { writePackageTypes } from "../../scripts/lib/package-types.ts";
import { asReader, openProject } from "./first-pages.ts";
import { play, readPage, stepsOf } from "./page.ts";
import type { Terminal } from "./terminal.ts";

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

/**
 * Hides a waterfall's times, which of eu's servers took the write, a first attempt that the new region's own writes
 * overtook, and whether the wait for health has ended.
 */
function maskWaterfall(output: string): string {
  return output
    .replace(/^ +commit RegisterJob .*\n +└ failed: stale-read\n/m, "")
    .replace(/^ +wait for a worker .*\n/m, "")
    .replace(/, (took \S+|still waiting)$/m, ", took <duration>")
    .replace(/ [\d.]+m?s +█+$/gm, " <duration> <bar>")
    .replace(/\beu-server-\d/g, "eu-server");
}

/** With the replacements that the page gives for a machine without Docker. */
function withoutDocker(page: string): string {
  const advice = /\*\*Without Docker,\*\*[^.]*/.exec(page)?.[0] ?? "";
  const replacements = [...advice.matchAll(/`([^`]+)` with\s`([^`]+)`/g)];
  expect(replacements).toHaveLength(3);
  return replacements.reduce((text, [, old = "", next = ""]) => text.replaceAll(old, next), page);
}

/** Both pages start the same cluster, send it the same job, and stop it. Each of these runs once, and prints for both. */
function sharingCluster(terminal: Terminal): Parameters<typeof play>[1] {
  const printed = new Map<string, string>();
  return {
    save: (...args) => terminal.save(...args),
    logs: () => terminal.logs(),
    async run(command) {
      const shared = /(cluster (up|down)|curl -s -X PUT).*/.exec(command)?.[0];
      if (shared === undefined) return await terminal.run(command);
      const output = printed.get(shared) ?? (await terminal.run(command));
      printed.set(shared, output);
      return output;
    },
  };
}

test("the README and getting-started.md without Docker print what they show, and their failover tests pass", async () => {
  const terminal = await openProject(ENV);
  const reader = sharingCluster(terminal);
  const readme = stepsOf(onOtherPorts(readPage("README.md")));
  const gettingStarted = stepsOf(onOtherPorts(withoutDocker(readPage("docs/start/getting-started.md"))));
  const down = readme.findIndex((it) => it.kind === "command" && it.command.endsWith("cluster down"));
  // The package has the same `bin` and `examples` as a checkout.
  const typed = (command: string) => asReader(command.replace(/\b(bin|examples)\//, "node_modules/steppe/$&"));

  await play(readme.slice(0, down), reader, { typed, mask: maskWaterfall });
  await play(gettingStarted, reader, { typed: asReader });
  await play(readme.slice(down), reader, { typed });

  // Only a packed package has them already.
  const types = join(terminal.cwd, "node_modules/steppe/dist/types");
  if (!existsSync(types)) writePackageTypes(types);
  expect(await terminal.run(`${TSC} *.ts`)).toBe("");
  expect(await terminal.run("npx vitest list --filesOnly")).toBe("failover.test.ts\n");
  await terminal.exit();
});
