// The pages that users start with: each command in them is run, and prints what the page says. See ../guides/page.ts.
import { cpSync } from "node:fs";
import { join } from "node:path";
import { onTestFinished, test } from "vitest";
import { follow, readPage } from "../guides/page.ts";
import { ROOT, Terminal } from "../guides/terminal.ts";
import { startAgent } from "../kit/steppe.ts";

/** The first of a cluster's HTTP ports, which all lie below those that the kernel or a scheduler hands out. */
const PORT = 14_646;

/** With the examples where a checkout has them. */
async function openTerminal(env?: NodeJS.ProcessEnv): Promise<Terminal> {
  const terminal = await Terminal.open(env);
  cpSync(join(ROOT, "examples"), join(terminal.cwd, "examples"), { recursive: true });
  return terminal;
}

async function followWithCluster(name: string): Promise<void> {
  const page = readPage(name);
  const terminal = await openTerminal({ NOMAD_ADDR: `http://127.0.0.1:${PORT}` });
  // The README names its job file in passing.
  terminal.save("web.nomad.hcl", /^```hcl\n([\s\S]*?)^```$/m.exec(page)?.[1] ?? "");
  // The page's ports may be taken on the machine of whoever runs this.
  const typed = (command: string) =>
    command.replace("cluster up", `cluster up -http-port ${PORT}`).replace("localhost:4646", `localhost:${PORT}`);
  await follow(page, terminal, { typed });
}

test("README.md", { timeout: 240_000 }, () => followWithCluster("README.md"));
test("docs/start/getting-started.md", { tags: ["slow"], timeout: 240_000 }, () =>
  followWithCluster("docs/start/getting-started.md"),
);

test("docs/reference/api.md", async () => {
  const agent = await startAgent("-dev");
  onTestFinished(() => agent.process.stop());
  const typed = (command: string) => command.replace("localhost:4646", new URL(agent.http).host);
  await follow(readPage("docs/reference/api.md"), await openTerminal(), { typed });
}, 90_000);
