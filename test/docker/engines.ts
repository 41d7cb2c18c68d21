// An agent with real Docker and real Podman, and an image that both pull from a real registry.
import { execFileSync } from "node:child_process";
import { mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePort } from "@steppe/log/internal";
import { DEADLINE_MS } from "@steppe/runtime/internal";
import { removeTreeSync } from "@steppe/runtime/remove-tree";
import { expect } from "vitest";
import { type JobParts, jobFile, NO_RETRY, templateBlock } from "../nomad-parity/job-file.ts";
import { call, type Json, watchUntil } from "../support/api.ts";
import { logOf, runJob, stopJob } from "../support/job-runs.ts";
import { Process } from "../support/process.ts";
import { type Agent, startAgent } from "../support/steppe.ts";
import { findEngine } from "./engine.ts";
import { startPodman } from "./podman.ts";
import { docker } from "./sleepers.ts";
import { importSmallImage } from "./small-image.ts";

/** The password is "secret". */
const HTPASSWD = "ann:$2b$04$N5EZN83GPoWwcaGJO1mYOuzBAonXtFk8J2DN.HDuUcgC1RCshU5eK\n";

export interface Engines {
  /** Has `agent.hcl` and `podman.sock`. */
  readonly folder: string;
  /** The registry also serves this image under the name `infra`. */
  readonly image: string;
  /** The most recently started agent. */
  readonly agent: Agent;
  /** The previous agent must have exited. */
  startNextAgent(): Promise<void>;
  job(driver: string, name: string, script: string, parts?: JobParts, password?: string): string;
  close(): Promise<void>;
}

export async function startEngines(): Promise<Engines> {
  process.env.DOCKER_HOST = findEngine();
  const folder = mkdtempSync(join(tmpdir(), "steppe-eng-"));
  const { address, registry } = await startRegistry(folder);
  const image = `${address}/small:1`;
  importSmallImage(image);
  const asAnn = (...args: string[]) =>
    execFileSync("docker", ["--config", folder, ...args], { input: "secret", stdio: "pipe" });
  asAnn("login", "--username=ann", "--password-stdin", address);
  const names = [image, image.replace("small", "infra")];
  docker("tag", ...names);
  for (const name of names) asAnn("push", name);
  docker("rmi", ...names);
  const socket = `unix://${join(folder, "podman.sock")}`;
  const podman = startPodman(folder, socket);
  writeFileSync(join(folder, "agent.hcl"), `plugin "nomad-driver-podman" {\nconfig { socket_path = "${socket}" }\n}`);
  const start = () => startAgent("-dev", "-data-dir", join(folder, "data"), "-config", join(folder, "agent.hcl"));
  let agent = await start();
  await watchUntil(`${agent.http}/v1/nodes`, ([it]: Json) => it?.Drivers.podman?.Healthy && it.Drivers.docker.Healthy);
  return {
    folder,
    image,
    get agent() {
      return agent;
    },
    async startNextAgent() {
      agent = await start();
    },
    job(driver, name, script, { config = "", group = "", ...parts } = {}, password = "secret") {
      const auth = `auth {\nusername = "ann"\npassword = "${password}"\n${driver === "podman" ? "tls_verify = false" : ""}\n}`;
      const all = `image = "${image}"\n${auth}\ncommand = "sh"\nargs = ${JSON.stringify(["-c", script])}\n${config}`;
      return jobFile({ id: `${driver}-${name}`, driver, config: all, group: `${NO_RETRY}\n${group}`, ...parts });
    },
    async close() {
      for (const { ID } of (await call("GET", `${agent.http}/v1/jobs`)).body) await stopJob(agent.http, ID);
      await agent.process.stop(DEADLINE_MS);
      await Promise.all([podman.kill(), registry.kill()]);
      docker("rmi", "-f", image);
      removeTreeSync(folder);
    },
  };
}

async function startRegistry(folder: string): Promise<{ address: string; registry: Process }> {
  const addr = `127.0.0.1:${await freePort()}`;
  const [file, path] = [join(folder, "registry.json"), join(folder, "htpasswd")];
  const storage = { filesystem: { rootdirectory: join(folder, "registry") } };
  writeFileSync(path, HTPASSWD);
  writeFileSync(
    file,
    JSON.stringify({ version: "0.1", storage, http: { addr }, auth: { htpasswd: { realm: "test", path } } }),
  );
  const registry = new Process("registry", "docker-registry", ["serve", file]);
  await registry.line(({ msg }) => msg.includes("listening on"));
  return { address: addr, registry };
}

export async function expectPulledImageToRun({ agent, job }: Engines, driver: string): Promise<void> {
  const script =
    "echo $GREETING; cat /etc/app.conf; head -c 100000 /dev/zero | tr '\\0' x; echo; echo oops >&2; exit 3";
  const task = `env { GREETING = "hello" }\n${templateBlock("local/app.conf", "configured\n")}`;
  const config = 'volumes = ["local/app.conf:/etc/app.conf"]';
  // With a second task, the agent mounts the container's directories for the engine.
  const group = 'task "first" {\ndriver = "mock_driver"\nlifecycle { hook = "prestart" }\nlogs { disabled = true }\n}';
  const allocation = await runJob(
    agent.http,
    job(driver, "batch", script, { type: "batch", task, config, group }),
    "failed",
  );
  expect(JSON.stringify(agent.process.lines)).not.toContain("cannot mount a container");
  expect(allocation.TaskStates.main.Events).toContainEqual(
    expect.objectContaining({ Type: "Terminated", ExitCode: 3 }),
  );
  expect(await logOf(agent.http, allocation, "x\n")).toBe(`hello\nconfigured\n${"x".repeat(100_000)}\n`);
  expect(await logOf(agent.http, allocation, "\n", "stderr")).toBe("oops\n");
}
