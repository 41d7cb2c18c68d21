// biome-ignore-all lint/suspicious/noTemplateCurlyInString: HCL interpolations
// The same jobs on real Docker and real Podman, with an image that both pull from a real registry.
import { execFileSync } from "node:child_process";
import { appendFileSync, mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createStepClock, Engine, pullImage } from "@steppe/client/internal";
import { freePort } from "@steppe/log/internal";
import { eventually } from "@steppe/runtime/internal";
import { removeTreeSync } from "@steppe/runtime/remove-tree";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { type JobParts, jobFile, NO_RETRY, templateBlock } from "../nomad-parity/job-file.ts";
import { call, type Json, watchUntil } from "../support/api.ts";
import { logOf, portOf, runJob, stopJob } from "../support/job-runs.ts";
import { Process } from "../support/process.ts";
import { type Agent, runSteppe, startAgent } from "../support/steppe.ts";
import { findEngine } from "./engine.ts";
import { startPodman } from "./podman.ts";
import { startRegistry as startSlowRegistry } from "./registry.ts";
import { docker } from "./sleepers.ts";
import { importSmallImage } from "./small-image.ts";

/** The password is "secret". */
const HTPASSWD = "ann:$2b$04$N5EZN83GPoWwcaGJO1mYOuzBAonXtFk8J2DN.HDuUcgC1RCshU5eK\n";

let folder: string;
let image: string;
let registry: Process;
let podman: Process;
let agent: Agent;

const start = () => startAgent("-dev", "-data-dir", join(folder, "data"), "-config", join(folder, "agent.hcl"));

async function startRegistry(): Promise<string> {
  const addr = `127.0.0.1:${await freePort()}`;
  const [file, path] = [join(folder, "registry.json"), join(folder, "htpasswd")];
  const storage = { filesystem: { rootdirectory: join(folder, "registry") } };
  writeFileSync(path, HTPASSWD);
  writeFileSync(
    file,
    JSON.stringify({ version: "0.1", storage, http: { addr }, auth: { htpasswd: { realm: "test", path } } }),
  );
  registry = new Process("registry", "docker-registry", ["serve", file]);
  await registry.line(({ msg }) => msg.includes("listening on"));
  return addr;
}

beforeAll(async () => {
  process.env.DOCKER_HOST = findEngine();
  folder = mkdtempSync(join(tmpdir(), "steppe-eng-"));
  const address = await startRegistry();
  image = `${address}/small:1`;
  importSmallImage(image);
  const asAnn = (...args: string[]) =>
    execFileSync("docker", ["--config", folder, ...args], { input: "secret", stdio: "pipe" });
  asAnn("login", "--username=ann", "--password-stdin", address);
  const names = [image, image.replace("small", "infra")];
  docker("tag", ...names);
  for (const name of names) asAnn("push", name);
  docker("rmi", ...names);
  const socket = `unix://${join(folder, "podman.sock")}`;
  podman = startPodman(folder, socket);
  writeFileSync(join(folder, "agent.hcl"), `plugin "nomad-driver-podman" {\nconfig { socket_path = "${socket}" }\n}`);
  agent = await start();
  await watchUntil(`${agent.http}/v1/nodes`, ([it]: Json) => it?.Drivers.podman?.Healthy && it.Drivers.docker.Healthy);
});
afterAll(async () => {
  for (const { ID } of (await call("GET", `${agent.http}/v1/jobs`)).body) await stopJob(agent.http, ID);
  await agent.process.stop(30_000);
  await Promise.all([podman.kill(), registry.kill()]);
  docker("rmi", "-f", image);
  removeTreeSync(folder);
});

describe.each(["docker", "podman"])("%s", (driver) => {
  function job(
    name: string,
    script: string,
    { config = "", group = "", ...parts }: JobParts = {},
    password = "secret",
  ): string {
    const auth = `auth {\nusername = "ann"\npassword = "${password}"\n${driver === "podman" ? "tls_verify = false" : ""}\n}`;
    const all = `image = "${image}"\n${auth}\ncommand = "sh"\nargs = ${JSON.stringify(["-c", script])}\n${config}`;
    return jobFile({ id: `${driver}-${name}`, driver, config: all, group: `${NO_RETRY}\n${group}`, ...parts });
  }
  const answers = (url: string, page: string) =>
    eventually(`${url} answers`, async () => expect((await call("GET", url)).text).toBe(page));

  test("a wrong password fails the task with the registry's reason", async () => {
    await expect(runJob(agent.http, job("denied", "true", {}, "wrong"))).rejects.toThrow(
      /unauthorized|authentication/i,
    );
  });

  test("a pulled image runs with its variables and files; its output and exit code arrive whole", async () => {
    const script =
      "echo $GREETING; cat /etc/app.conf; head -c 100000 /dev/zero | tr '\\0' x; echo; echo oops >&2; exit 3";
    const task = `env { GREETING = "hello" }\n${templateBlock("local/app.conf", "configured\n")}`;
    const config = 'volumes = ["local/app.conf:/etc/app.conf"]';
    // With a second task, the agent mounts the container's directories for the engine.
    const group =
      'task "first" {\ndriver = "mock_driver"\nlifecycle { hook = "prestart" }\nlogs { disabled = true }\n}';
    const allocation = await runJob(agent.http, job("batch", script, { type: "batch", task, config, group }), "failed");
    expect(JSON.stringify(agent.process.lines)).not.toContain("cannot protect");
    expect(allocation.TaskStates.main.Events).toContainEqual(
      expect.objectContaining({ Type: "Terminated", ExitCode: 3 }),
    );
    expect(await logOf(agent.http, allocation, "x\n")).toBe(`hello\nconfigured\n${"x".repeat(100_000)}\n`);
    expect(await logOf(agent.http, allocation, "\n", "stderr")).toBe("oops\n");
  });

  test("a container answers on its port, at the driver's address, and after its agent was killed", async () => {
    const service = 'service {\nprovider = "nomad"\nname = "${JOB}"\nport = 80\naddress_mode = "driver"\n}';
    const parts = {
      group: 'network {\nport "http" { to = 80 }\n}',
      config: 'ports = ["http"]',
      task: templateBlock("local/index.html", "up") + service,
    };
    const allocation = await runJob(agent.http, job("web", "trap exit TERM; httpd -f -h /local & wait", parts));
    await answers(`http://127.0.0.1:${portOf(allocation)}/`, "up");
    const { body } = await watchUntil(`${agent.http}/v1/service/${driver}-web`, (all: Json[]) => all.length > 0);
    expect(body[0].Address).not.toBe("127.0.0.1");
    await answers(`http://${body[0].Address}:${body[0].Port}/`, "up");

    await agent.process.kill();
    agent = await start();
    await eventually("the task is reattached", async () => {
      const args = ["alloc", "exec", "-address", agent.http, "-i=false", allocation.ID, "cat", "/local/index.html"];
      expect(await runSteppe(args)).toEqual({ code: 0, output: "up" });
    });
    const { TaskStates } = (await call("GET", `${agent.http}/v1/allocation/${allocation.ID}`)).body;
    expect(TaskStates.main).toMatchObject({ State: "running", Restarts: 0 });
    const usage = (await call("GET", `${agent.http}/v1/client/allocation/${allocation.ID}/stats`)).body;
    expect(usage.ResourceUsage.MemoryStats.Usage).toBeGreaterThan(0);
  });

  test("in a bridge group a container resolves its own name and extra hosts, and has the group's DNS servers", async () => {
    const group =
      'network {\nmode = "bridge"\nhostname = "shop"\nport "http" { to = 80 }\ndns { servers = ["127.0.0.53"] }\n}';
    const script = `{ hostname; test $(hostname -i) = $NOMAD_ALLOC_IP_http && echo own address; grep -c '^192.0.2.1.*db' /etc/hosts
      grep nameserver /etc/resolv.conf; } > /tmp/index.html; trap exit TERM; httpd -f -h /tmp & wait`;
    const allocation = await runJob(
      agent.http,
      job("bridged", script, { group, config: 'extra_hosts = ["db:192.0.2.1"]' }),
    );
    await answers(`http://127.0.0.1:${portOf(allocation)}/`, "shop\nown address\n1\nnameserver 127.0.0.53\n");
  });
});

test("podman: a layer may take longer than Docker's limit on silence, and the events say what Podman does", async () => {
  const local = "steppe-test/slow-pull";
  importSmallImage(local);
  const slow = await startSlowRegistry(local, "ann", "secret");
  const rest = Promise.withResolvers<void>();
  slow.stall = rest.promise;
  onTestFinished(() => {
    slow.close();
    docker("rmi", local);
  });
  const [clock, told] = [createStepClock(), [] as string[]];
  const pulled = pullImage(
    new Engine(`unix://${join(folder, "podman.sock")}`, {}),
    { repository: `${slow.address}/slow`, tag: "1", podman: { tlsVerify: false } },
    { username: "ann", password: "secret" },
    { timeoutMs: 900_000, silentMs: 120_000 },
    clock,
    (message) => told.push(message),
    new AbortController().signal,
  );
  await eventually("Podman asks for the layer", async () =>
    expect(slow.requests.filter((it) => it.includes("/blobs/")).length).toBeGreaterThan(1),
  );
  for (let second = 0; second < 300; second += 1) await clock.advance(1000);
  rest.resolve();
  await pulled;
  expect(told.at(-1)).toMatch(/^Podman image pull progress: Copying blob sha256:[\da-f]{64}$/);
});

test("docker pulls a missing infra_image for a bridge group", async () => {
  await agent.process.stop(30_000);
  const auths = { [image.split("/")[0] ?? ""]: { auth: btoa("ann:secret") } };
  writeFileSync(join(folder, "auth.json"), JSON.stringify({ auths }));
  const infra = image.replace("small", "infra");
  const plugin = `plugin "docker" {\nconfig {\ninfra_image = "${infra}"\nauth { config = "${folder}/auth.json" }\n}\n}`;
  appendFileSync(join(folder, "agent.hcl"), `\nclient { cni_path = "${folder}" }\n${plugin}`);
  agent = await start();
  const config = `image = "${image}"\ncommand = "true"`;
  const group = `${NO_RETRY}\nnetwork { mode = "bridge" }`;
  await runJob(agent.http, jobFile({ id: "infra", type: "batch", driver: "docker", config, group }), "complete");
  expect(docker("images", "-q", infra)).not.toBe("");
  docker("rmi", "-f", infra);
});
