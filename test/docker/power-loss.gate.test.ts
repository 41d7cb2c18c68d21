// `power-loss` and `corrupt` in a cluster of containers. The tests share it, in order.
import { chownSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ContainerCluster } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { afterAll, beforeAll, expect, test } from "vitest";
import { everything, prepareCompose, REDIS_IMAGE } from "./compose-projects.ts";
import { docker } from "./sleepers.ts";

const redis = (appendfsync: string) => ({
  image: REDIS_IMAGE,
  command: `redis-server --dir /data --appendonly yes --appendfsync ${appendfsync}`,
  labels: { "steppe.region": "us" },
});
const folder = mkdtempSync(join(tmpdir(), "steppe-compose-"));
const PROJECT = {
  services: {
    safe: { ...redis("always"), volumes: ["named:/data"] },
    unsafe: { ...redis("no"), volumes: ["/data"] },
    disguised: { ...redis("no"), volumes: ["disguised:/data"] },
    shared: { ...redis("no"), volumes: ["./shared:/data"] },
  },
  volumes: { named: {}, disguised: { driver_opts: { type: "none", o: "bind", device: join(folder, "own") } } },
};
let cluster: ContainerCluster;
let before: string[];

const cli = (service: string, ...args: string[]) =>
  docker("exec", `${cluster.networkName}-compose-${service}-1`, "redis-cli", "-e", ...args);
const inTask = (script: string) =>
  docker("exec", docker("ps", "-q", "--filter=label=steppe.node_id"), "sh", "-c", script);

beforeAll(async () => {
  prepareCompose();
  before = everything();
  const compose = join(folder, "compose.yaml");
  writeFileSync(compose, JSON.stringify(PROJECT));
  mkdirSync(join(folder, "own/earlier"), { recursive: true, mode: 0o750 });
  chownSync(join(folder, "own"), 70, 71);
  cluster = await ContainerCluster.start({
    regions: ["us"],
    natsNodes: 0,
    dockerJobs: true,
    lossyDisks: true,
    compose,
    composeMounts: { disguised: "empty", "./shared": "shared" },
  });
});

afterAll(async () => {
  await cluster?.close();
  rmSync(folder, { recursive: true });
  expect(everything()).toEqual(before);
});

test("a power loss leaves what was synced, in Compose volumes and in a docker task's directory", async () => {
  const Config = { image: REDIS_IMAGE, command: "sleep", args: ["1000"] };
  const Tasks = [{ Name: "task", Driver: "docker", Config }];
  const policies = { Update: { MinHealthyTime: 1e8 }, RestartPolicy: { Delay: 1e8, Attempts: 10 } };
  await cluster.run({ ID: "writer", TaskGroups: [{ Name: "group", ...policies, Tasks }] });
  inTask("echo kept | dd of=/local/file conv=fsync 2>&1; echo lost >>/local/file");
  for (const service of ["safe", "unsafe"]) cli(service, "set", "order", "1");

  const damage = await cluster.powerLoss("us");
  await cluster.restart("us");

  expect(damage.filter(({ path }) => /local\/file$|\.aof$/.test(path))).toMatchObject([
    { machine: "us/client-1", effect: "lost writes", bytes: 5 },
    { machine: expect.stringContaining("unsafe"), effect: "lost writes" },
  ]);
  await eventually(() => {
    expect([cli("safe", "get", "order"), cli("unsafe", "get", "order")]).toEqual(["1", ""]);
    expect(inTask("cat /local/file")).toBe("kept");
  });
});

test("a power loss takes the data of a bind mount in disguise, which is private, and names one that is shared", async () => {
  const inService = (script: string) =>
    docker("exec", `${cluster.networkName}-compose-disguised-1`, "sh", "-c", script);
  expect(inService("stat -c '%u:%g %a' /data; ls /data; echo lost >/data/file")).toBe("70:71 750\nappendonlydir");

  expect(await cluster.powerLoss("disguised")).toContainEqual(
    expect.objectContaining({ path: "/data/file", effect: "lost file" }),
  );
  expect(await cluster.perform("power-loss shared")).toMatchObject({
    damage: [],
    uncovered: [{ mount: "/data", reason: expect.stringContaining(`it is your own ${folder}/shared`) }],
  });
  expect([readdirSync(join(folder, "own")), readdirSync(join(folder, "shared"))]).toEqual([
    ["earlier"],
    ["appendonlydir"],
  ]);
});

test("corrupt truncates a file in the volume of a service that is down", async () => {
  await expect(cluster.corrupt("service:safe")).rejects.toThrow("crash it first");
  await cluster.crash("service:safe");

  const damage = await cluster.corrupt("service:safe", { files: "*.incr.aof", truncate: true });
  await cluster.restart("service:safe");

  expect(damage).toMatchObject([{ path: expect.stringMatching(/incr\.aof$/), effect: "truncated" }]);
  await eventually(() => expect(cli("safe", "get", "order")).toBe(""));
});
