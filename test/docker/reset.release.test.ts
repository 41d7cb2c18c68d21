// Resetting a cluster in containers, and attaching to one.
import { execFileSync } from "node:child_process";
import { AttachedCluster, ContainerCluster } from "@steppe/cluster";
import { until } from "@steppe/runtime/internal";
import { beforeAll, expect, test } from "vitest";
import { folder, SMALL, steppe, useFolders } from "../local-cluster/background-cluster.ts";
import { job, STUBBORN } from "../local-cluster/reset.ts";
import { buildImages, findEngine } from "./engine.ts";

const DAY_MS = 86_400_000;
const group = { Update: { MinHealthyTime: 1e6 } };
const running = () => execFileSync("docker", ["ps", "--format={{.Names}}"], { encoding: "utf8" }).split("\n").sort();

useFolders();
beforeAll(() => {
  process.env.DOCKER_HOST = findEngine();
  buildImages();
});

test("a reset ends the faults that only containers have, and removes a test's containers", async () => {
  await using cluster = await ContainerCluster.start({ regions: ["us"], dockerJobs: true, diskSizeMb: 32 });
  // The first partition starts the cluster's network emulator, which stays.
  const own = () => running().filter((it) => it.startsWith(cluster.networkName) && !it.endsWith("-network-emulator-1"));
  const before = own();
  const config = { image: "steppe:dev", entrypoint: ["sleep"], args: ["3600"] };
  const use = async (): Promise<void> => {
    await cluster.run(job("container", { driver: "docker", config, task: STUBBORN.task, group }));
    await cluster.run(job("process", { ...STUBBORN, group }));
    await cluster.runContainer("guest", "--entrypoint=sleep", "steppe:dev", "3600");
  };
  const regionTimeMs = async (): Promise<number> => {
    const { ModifyTime } = await cluster.api.call("PUT /v1/var/{id}", { id: "now", body: { Items: { a: "1" } } });
    return Number(ModifyTime) / 1e6;
  };

  await use();
  await cluster.apply("clock us -offset 48h");
  await until("the region's time has stepped", async () => (await regionTimeMs()) > Date.now() + DAY_MS);
  await cluster.reset();
  expect(await regionTimeMs()).toBeLessThan(Date.now() + DAY_MS);

  await use();
  await cluster.partition("us/client-1");
  await cluster.apply("fill-disk us/nats-1");
  await cluster.crash("us/server-1");
  await cluster.process("us/client-1").setClock(2 * DAY_MS);
  await cluster.reset();

  expect([cluster.faults, await cluster.liveAllocations("us"), own()]).toEqual([[], [], before]);
  expect(Number(await cluster.process("us/client-1").exec("node", "-p", "Date.now()"))).toBeLessThan(
    Date.now() + DAY_MS,
  );
  await use();

  await cluster.process("us/worker-1").replaceImage();
  await expect(cluster.reset()).rejects.toThrow("the image of us/worker-1 was replaced");
});

test("a test attaches to `cluster up -docker`, and reaches a service through its faults", async () => {
  expect(await steppe("up", "-docker", ...SMALL)).toMatchObject({ code: 0 });
  const cluster = await AttachedCluster.attach({ folder });
  const config = {
    command: "node",
    args: ["-e", "http.createServer((_, r) => r.end('hi')).listen(process.env.NOMAD_PORT_http)"],
  };
  const Services = [{ Name: "web", Provider: "nomad", PortLabel: "http" }];
  const Networks = [{ DynamicPorts: [{ Label: "http" }] }];
  await cluster.run(job("web", { driver: "raw_exec", config, group: { ...group, Networks, Services } }));
  const [{ url = "" } = {}] = await cluster.service("web");
  await cluster.partition("us/client-1");
  expect(await until("web answers", async () => (await fetch(url)).text())).toBe("hi");
  await cluster.close();

  await using next = await AttachedCluster.attach({ folder });
  expect([next.faults, await next.api.call("GET /v1/jobs")]).toEqual([[], []]);
});
