// The edge cases of docker tasks under `partition`.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { runChaos } from "@steppe/chaos";
import { ContainerCluster } from "@steppe/cluster/testing";
import { eventually } from "@steppe/runtime/internal";
import { afterEach, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { steppeIn } from "../support/chaos-command.ts";
import { chaosArguments, dependentService } from "../support/dependent-service.ts";
import { ANSWER_MS, outcomes, SILENCE_MS } from "../support/network-cases.ts";
import { runPeer } from "../support/network-peers.ts";
import { buildImages, findEngine } from "./engine.ts";
import { emulatorOf, image, useNetworkCluster } from "./network-cluster.ts";
import { docker } from "./sleepers.ts";

beforeAll(() => {
  process.env.DOCKER_HOST = findEngine();
  buildImages();
});

describe("in one cluster", () => {
  const setup = useNetworkCluster();
  afterEach(() => setup().cluster.heal());

  test("the host reaches the published port of a task that started during a partition", async () => {
    const { cluster } = setup();
    await cluster.partition("eu");
    const { address } = await runPeer(cluster, "eu", { job: "published", image });

    const socket = await cluster.connect("127.0.0.1", address.port);
    socket.end("hello");
    expect(String((await socket.take(1).toArray())[0])).toBe("hello");
  });

  test("a task on the host's network is reported as unaffected", async () => {
    const { cluster } = setup();
    const task = {
      Name: "outsider",
      Driver: "docker",
      Config: { image, entrypoint: ["sleep", "600"], network_mode: "host" },
    };
    await cluster
      .region("eu")
      .request("PUT", "/v1/jobs", { Job: { ID: "outsider", TaskGroups: [{ Name: "g", Tasks: [task] }] } });
    await cluster.partition("eu");

    await eventually(async () =>
      expect(await cluster.refresh().then(() => cluster.warnings.join())).toMatch(
        /do not affect the task outsider-.*network_mode/,
      ),
    );

    await cluster.heal();
    const { error } = await runChaos(cluster, { steps: ["partition eu"], durationMs: 100 });
    expect(error).toMatch(/partition eu at \S+ had a way round it: the network_mode of the task outsider-/);
  });

  test("a partition outlasts the restart of a node, and the death of the emulator", async () => {
    const { cluster, us, eu } = setup();
    await cluster.partition("eu");

    docker("kill", emulatorOf(cluster));
    await cluster.restart("us/client-1");
    await eventually(async () => expect(await outcomes(us, eu, SILENCE_MS)).toEqual(["timeout"]));
    expect(cluster.warnings.join()).toContain("emulator's container was stopped externally");

    await cluster.heal();
    expect(await outcomes(us, eu, ANSWER_MS)).toEqual(["ok"]);
  });
});

test("a docker task in us that needs one in eu fails a chaos run under partition eu", async () => {
  const folder = mkdtempSync(join(tmpdir(), "steppe-dependent-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const [name, text] of Object.entries(dependentService({ image }))) writeFileSync(join(folder, name), text);

  const { code, stdout, stderr } = await steppeIn(folder, [
    ...chaosArguments("partition eu"),
    "-docker",
    "-docker-jobs",
  ]);
  expect(code, stderr).toBe(3);
  expect(stdout).toContain("502");
  expect(stdout).toMatch(/partition eu at .* hit back\.back\[0\]/);
});

test("a cluster that is restored on a network with IPv6 rejects a partition", async () => {
  const folder = mkdtempSync(join(tmpdir(), "steppe-ipv6-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const first = await ContainerCluster.start({ regions: ["us", "eu"], natsNodes: 0, clients: 0, folder });
  const name = first.networkName;
  await first.suspend();
  const [{ IPAM }] = JSON.parse(docker("network", "inspect", name));
  const label = `label=com.docker.compose.project=${name}`;
  docker("rm", ...docker("ps", "--all", "--quiet", `--filter=${label}`).split("\n"));
  docker("network", "rm", name);
  const ipv4 = [`--subnet=${IPAM.Config[0].Subnet}`, `--ip-range=${IPAM.Config[0].IPRange}`];
  docker("network", "create", `--${label}`, ...ipv4, "--ipv6", "--subnet=fd00:78::/64", name);

  await using restored = await ContainerCluster.restore(folder, first.state());

  expect(restored.warnings.join()).toContain("network has IPv6");
  await expect(restored.partition("eu")).rejects.toThrow("us/server-1 still reaches eu/server-1 over IPv6");
  expect(restored.faults).toEqual([]);
});
