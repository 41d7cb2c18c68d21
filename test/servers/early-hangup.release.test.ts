// A service manager may ask for a reload as soon as it has started the command. Each test sends SIGHUP at one stage.
import { execFileSync } from "node:child_process";
import { renameSync, writeFileSync } from "node:fs";
import { open } from "node:fs/promises";
import { join } from "node:path";
import { startNats } from "@steppe/log/internal";
import { eventually } from "@steppe/runtime/internal";
import { expect, onTestFinished, test } from "vitest";
import { call } from "../support/api.ts";
import { Process } from "../support/process.ts";
import { startSteppe } from "../support/steppe.ts";
import { CURRENT } from "../upgrade/releases.ts";
import { Site } from "../upgrade/site.ts";

const DEV = ["agent", "-dev", "-log-json", "-http-port=0", "-rpc-port=0"];

/** For `--import`: signals its own process while that loads the command. */
const WHILE_LOADING = `import { registerHooks } from "node:module";
registerHooks({
  load(url, context, next) {
    if (/commands.(agent|worker).ts$/.test(url)) {
      console.log("signalled by Node");
      process.kill(process.pid, "SIGHUP");
    }
    return next(url, context);
  },
});`;
/** The launcher's first program. It runs in a subshell, so the launcher's PID comes from the environment. */
const READLINK = '#!/bin/sh\necho "signalled by the launcher" >&2\nkill -HUP "$LAUNCHER"\necho "$2"\n';

test.for(["agent", "worker"])("the %s survives SIGHUP in the launcher, and while it loads", async (role) => {
  await using site = new Site();
  await using nats = await startNats();
  writeFileSync(join(site.folder, "readlink"), READLINK, { mode: 0o755 });
  writeFileSync(join(site.folder, "hook.mjs"), WHILE_LOADING);
  const env = { PATH: `${site.folder}:${process.env.PATH}`, NODE_OPTIONS: `--import=${join(site.folder, "hook.mjs")}` };
  if (role === "worker")
    await site.start("server", CURRENT, { server: { enabled: true }, nats: { servers: [nats.url] } });
  const args = role === "agent" ? DEV : ["worker", "-log-json", "-nats", nats.url];

  const started = new Process(role, "/bin/sh", ["-c", 'LAUNCHER=$$ exec "$0" "$@"', CURRENT, ...args], { env });
  onTestFinished(() => started.kill());

  for (const text of ["signalled by the launcher", "signalled by Node", `${role} started`]) {
    await started.line(({ msg }) => msg === text);
  }
});

test("a SIGHUP while the agent reads its configuration is a reload once it serves", async () => {
  await using site = new Site();
  const [file, next] = [join(site.folder, "agent.hcl"), join(site.folder, "next")];
  execFileSync("mkfifo", [file]);
  const agent = await startSteppe([...DEV, "-config", file]);
  onTestFinished(() => agent.stop());

  // A pipe opens when the agent has begun to read it.
  const pipe = await open(file, "w");
  writeFileSync(next, 'http_api_response_headers { X-Read = "again" }');
  renameSync(next, file);
  agent.signal("SIGHUP");
  await pipe.close();

  const { http } = await agent.line(({ msg }) => msg === "agent started");
  await eventually(async () =>
    expect((await call("GET", `http://${http}/v1/regions`)).headers["x-read"]).toBe("again"),
  );
});
