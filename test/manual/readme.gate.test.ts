// The README's transcripts, and the first page as it runs without Docker.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { writePackageTypes } from "../../scripts/lib/package-types.ts";
import { asReader, openProject } from "./first-pages.ts";
import { follow, readPage } from "./page.ts";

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
 * overtook, and the evaluation that follows after 10 s.
 */
function maskWaterfall(output: string): string {
  return output
    .replace(/^ +commit RegisterJob .*\n +└ failed: stale-read\n/m, "")
    .replace(/, took \S+$/m, ", took <duration>")
    .replace(/ [\d.]+m?s +█+$/gm, " <duration> <bar>")
    .replace(/\beu-server-\d/g, "eu-server")
    .replace(/\n.*\n +└ triggered by deployment-watcher[\s\S]*/, "");
}

test("the README's request runs a job in eu as its waterfall shows, and its failover test passes and compiles", async () => {
  const terminal = await openProject(ENV);
  // The package has the same `bin` and `examples` as a checkout.
  const typed = (command: string) => asReader(command.replace(/\b(bin|examples)\//, "node_modules/steppe/$&"));
  const after = async () => {
    // Only a packed package has them already.
    const types = join(terminal.cwd, "node_modules/steppe/dist/types");
    if (!existsSync(types)) writePackageTypes(types);
    expect(await terminal.run(`${TSC} *.ts`)).toBe("");
    expect(await terminal.run("npx vitest list --filesOnly")).toBe("failover.test.ts\n");
  };
  await follow(onOtherPorts(readPage("README.md")), terminal, { typed, mask: maskWaterfall, after });
});

test("docs/start/getting-started.md works with the replacements that it gives for a machine without Docker", async () => {
  const page = readPage("docs/start/getting-started.md");
  const advice = /\*\*Without Docker,\*\*[^.]*/.exec(page)?.[0] ?? "";
  const replacements = [...advice.matchAll(/`([^`]+)` with\s`([^`]+)`/g)];
  expect(replacements).toHaveLength(3);
  const replaced = replacements.reduce((text, [, old = "", next = ""]) => text.replaceAll(old, next), page);

  await follow(onOtherPorts(replaced), await openProject(ENV), {
    typed: asReader,
  });
});
