// The pages that users start with: each command in them is run, and prints what the page says. `…` stands for any text.
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { startAgent } from "../kit/steppe.ts";
import { run, type Shell, settled } from "./session.ts";

const ROOT = join(import.meta.dirname, "../..");
/** The first of a cluster's HTTP ports, which all lie below those that the kernel or a scheduler hands out. */
const PORT = 14_646;

/** Commands of a page's `console` blocks, each with what it prints. */
function commandsOf(page: string): readonly (readonly [command: string, output: string])[] {
  const blocks = [...page.matchAll(/^```console\n([\s\S]*?)^```$/gm)].map(([, block = ""]) => block);
  return blocks.flatMap((block) =>
    [...block.matchAll(/^\$ (.*)\n((?:(?!\$ ).*\n)*)/gm)].map(
      ([, command = "", output = ""]) => [command, output] as const,
    ),
  );
}

/** Also how long something took, how much was written meanwhile, and where a process is. */
function comparable(text: string): string {
  return settled(text)
    .replace(/\d+\.\d+ s\b/g, "<time>")
    .replace(/ The longest gap between acknowledgements was <time>\./g, "")
    .replace(/running, leads/g, "running")
    .replace(/nothing of \d+/g, "nothing of <some>")
    .replace(/All \d+ running/g, "All <some> running")
    .replace(/(Index":|NextToken: )\d+/g, "$1<index>")
    .replace(/^(\S+ .*<address>|\S+ .* -) +\d+$/gm, "$1  <pid>")
    .trim();
}

function expectOutput(command: string, printed: string, expected: string): void {
  const parts = comparable(expected).split("…");
  const pattern = parts.map((part) => part.replaceAll(/[.*+?^${}()|[\]\\]/g, "\\$&")).join("[\\s\\S]*");
  expect(comparable(printed), `$ ${command}`).toMatch(new RegExp(`^${pattern}$`));
}

function folder(): string {
  const path = mkdtempSync(join(tmpdir(), "steppe-pages-"));
  onTestFinished(() => rmSync(path, { recursive: true, force: true }));
  return path;
}

function environment(cache: string): NodeJS.ProcessEnv {
  return {
    ...process.env,
    PATH: `${join(ROOT, "bin")}:${process.env.PATH}`,
    NOMAD_ADDR: `http://127.0.0.1:${PORT}`,
    XDG_CACHE_HOME: cache,
  };
}

test.each(["README.md", "docs/getting-started.md"])("%s", { timeout: 180_000 }, async (name) => {
  const page = readFileSync(join(ROOT, name), "utf8");
  const cwd = folder();
  const shell: Shell = { cwd, env: environment(cwd) };
  writeFileSync(join(cwd, "web.nomad.hcl"), /^```hcl\n([\s\S]*?)^```$/m.exec(page)?.[1] ?? "");
  cpSync(join(ROOT, "examples"), join(cwd, "examples"), { recursive: true });
  onTestFinished(async () => void (await run("steppe cluster down", shell)));
  for (const [command, output] of commandsOf(page)) {
    // The page's ports may be taken on the machine of whoever runs this.
    const typed = command
      .replace("cluster up", `cluster up -http-port ${PORT}`)
      .replace("localhost:4646", `localhost:${PORT}`);
    expectOutput(command, await run(typed, shell), output);
  }
});

test("docs/api.md", async () => {
  const agent = await startAgent("-dev");
  onTestFinished(() => agent.process.stop());
  for (const [command, output] of commandsOf(readFileSync(join(ROOT, "docs/api.md"), "utf8"))) {
    const typed = command.replace("localhost:4646", new URL(agent.http).host);
    expectOutput(command, await run(typed, { cwd: ROOT, env: process.env }), output);
  }
}, 90_000);
