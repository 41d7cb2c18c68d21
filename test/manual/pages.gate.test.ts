// The pages that users start with: each command in them is run, and prints what the page says. See page.ts.
import { cpSync } from "node:fs";
import { join } from "node:path";
import { onTestFinished, test } from "vitest";
import { watchUntil } from "../support/api.ts";
import { startAgent } from "../support/steppe.ts";
import { follow, readPage } from "./page.ts";
import { ROOT, Terminal } from "./terminal.ts";

/** The first of a cluster's HTTP ports, which all lie below those that the kernel or a scheduler hands out. */
const PORT = 14_646;

test("the commands of docs/start/first-job.md print what the page shows", async () => {
  const terminal = await Terminal.open({ NOMAD_ADDR: `http://127.0.0.1:${PORT}` });
  // The page's ports may be taken on the machine of whoever runs this.
  const typed = (command: string) => command.replace("cluster up", `cluster up -http-port ${PORT}`);
  await follow(readPage("docs/start/first-job.md"), terminal, { typed });
});

test("the commands of docs/reference/api.md print what the page shows", async () => {
  const agent = await startAgent("-dev");
  onTestFinished(() => agent.process.stop());
  // Unlike a reader, the test is fast enough to have to wait for the node, and for the allocations to page through.
  await watchUntil(`${agent.http}/v1/nodes`, ([node]) => node?.Status === "ready");
  const typed = (command: string) =>
    command.replace("localhost:4646", new URL(agent.http).host).replace(/.*per_page.*/, "until $&; do sleep 0.1; done");
  const terminal = await Terminal.open();
  cpSync(join(ROOT, "examples"), join(terminal.cwd, "examples"), { recursive: true });
  await follow(readPage("docs/reference/api.md"), terminal, { typed });
});

// On the page's own ports, because gRPC has fixed ones only beside the usual HTTP ports.
test("the commands of docs/reference/grpc.md print what the page shows", async () => {
  // In place of Ctrl-C: ends the stream once its event has arrived.
  const typed = (command: string) =>
    command.includes("Events/Stream")
      ? `${command} >events & until grep -qs Payload events; do sleep 0.1; done; kill $!; cat events`
      : command;
  const page = readPage("docs/reference/grpc.md");
  await follow(page, await Terminal.open(), { typed });
});
