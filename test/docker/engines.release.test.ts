// biome-ignore-all lint/suspicious/noTemplateCurlyInString: HCL interpolations
// The same jobs on real Docker and real Podman, with an image that both pull from a real registry.
import { appendFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createStepClock, Engine, pullImage } from "@steppe/node-agent/internal";
import { DEADLINE_MS, eventually } from "@steppe/runtime/internal";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { jobFile, NO_RETRY, templateBlock } from "../nomad-parity/job-file.ts";
import { call, type Json, watchUntil } from "../support/api.ts";
import { portOf, runJob } from "../support/job-runs.ts";
import { runSteppe } from "../support/steppe.ts";
import { type Engines, expectPulledImageToRun, startEngines } from "./engines.ts";
import { startRegistry } from "./registry.ts";
import { docker } from "./sleepers.ts";
import { importSmallImage } from "./small-image.ts";

let engines: Engines;
beforeAll(async () => {
  engines = await startEngines();
});
afterAll(() => engines?.close());

describe.each(["docker", "podman"])("%s", (driver) => {
  const answers = (url: string, page: string) =>
    eventually(`${url} answers`, async () => expect((await call("GET", url)).text).toBe(page));

  test("a wrong password fails the task with the registry's reason", async () => {
    await expect(runJob(engines.agent.http, engines.job(driver, "denied", "true", {}, "wrong"))).rejects.toThrow(
      /unauthorized|authentication/i,
    );
  });

  test("a container answers on its port, at the driver's address, and after its agent was killed", async () => {
    const service = 'service {\nprovider = "nomad"\nname = "${JOB}"\nport = 80\naddress_mode = "driver"\n}';
    const parts = {
      group: 'network {\nport "http" { to = 80 }\n}',
      config: 'ports = ["http"]',
      task: templateBlock("local/index.html", "up") + service,
    };
    const allocation = await runJob(
      engines.agent.http,
      engines.job(driver, "web", "trap exit TERM; httpd -f -h /local & wait", parts),
    );
    await answers(`http://127.0.0.1:${portOf(allocation)}/`, "up");
    const { body } = await watchUntil(
      `${engines.agent.http}/v1/service/${driver}-web`,
      (all: Json[]) => all.length > 0,
    );
    expect(body[0].Address).not.toBe("127.0.0.1");
    await answers(`http://${body[0].Address}:${body[0].Port}/`, "up");

    await engines.agent.process.kill();
    await engines.startNextAgent();
    await eventually("the task is reattached", async () => {
      const args = [
        "alloc",
        "exec",
        "-address",
        engines.agent.http,
        "-i=false",
        allocation.ID,
        "cat",
        "/local/index.html",
      ];
      expect(await runSteppe(args)).toEqual({ code: 0, output: "up" });
    });
    const { TaskStates } = (await call("GET", `${engines.agent.http}/v1/allocation/${allocation.ID}`)).body;
    expect(TaskStates.main).toMatchObject({ State: "running", Restarts: 0 });
    const usage = (await call("GET", `${engines.agent.http}/v1/client/allocation/${allocation.ID}/stats`)).body;
    expect(usage.ResourceUsage.MemoryStats.Usage).toBeGreaterThan(0);
  });

  test("in a bridge group a container resolves its own name and extra hosts, and has the group's DNS servers", async () => {
    const group =
      'network {\nmode = "bridge"\nhostname = "shop"\nport "http" { to = 80 }\ndns { servers = ["127.0.0.53"] }\n}';
    const script = `{ hostname; test $(hostname -i) = $NOMAD_ALLOC_IP_http && echo own address; grep -c '^192.0.2.1.*db' /etc/hosts
      grep nameserver /etc/resolv.conf; } > /tmp/index.html; trap exit TERM; httpd -f -h /tmp & wait`;
    const allocation = await runJob(
      engines.agent.http,
      engines.job(driver, "bridged", script, { group, config: 'extra_hosts = ["db:192.0.2.1"]' }),
    );
    await answers(`http://127.0.0.1:${portOf(allocation)}/`, "shop\nown address\n1\nnameserver 127.0.0.53\n");
  });
});

test("docker: a pulled image runs with its variables and files; its output and exit code arrive whole", () =>
  expectPulledImageToRun(engines, "docker"));

test("podman: a stalled layer does not hit Docker's inactivity timeout, and pull progress is reported", async () => {
  const local = "steppe-test/slow-pull";
  importSmallImage(local);
  const slow = await startRegistry(local, "ann", "secret");
  const rest = Promise.withResolvers<void>();
  slow.stall = rest.promise;
  onTestFinished(() => {
    slow.close();
    docker("rmi", local);
  });
  const [clock, told] = [createStepClock(), [] as string[]];
  const pulled = pullImage(
    new Engine(`unix://${join(engines.folder, "podman.sock")}`, {}),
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
  const { folder, image } = engines;
  await engines.agent.process.stop(DEADLINE_MS);
  const auths = { [image.split("/")[0] ?? ""]: { auth: btoa("ann:secret") } };
  writeFileSync(join(folder, "auth.json"), JSON.stringify({ auths }));
  const infra = image.replace("small", "infra");
  const plugin = `plugin "docker" {\nconfig {\ninfra_image = "${infra}"\nauth { config = "${folder}/auth.json" }\n}\n}`;
  appendFileSync(join(folder, "agent.hcl"), `\nclient { cni_path = "${folder}" }\n${plugin}`);
  await engines.startNextAgent();
  const config = `image = "${image}"\ncommand = "true"`;
  const group = `${NO_RETRY}\nnetwork { mode = "bridge" }`;
  await runJob(
    engines.agent.http,
    jobFile({ id: "infra", type: "batch", driver: "docker", config, group }),
    "complete",
  );
  expect(docker("images", "-q", infra)).not.toBe("");
  docker("rmi", "-f", infra);
});
