// The faults of disks in a cluster of containers. The tests share it, in order.
import { chownSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ContainerCluster, startClientContainer } from "@steppe/cluster";
import { DEADLINE_MS, eventually } from "@steppe/runtime/internal";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { PROGRAM, runPeer } from "../support/network-peers.ts";
import { ECHO_PORT, expectDeadMachine, QUIET_MS, spawnPeer } from "../support/outage.ts";
import { everything, prepareCompose, REDIS_IMAGE } from "./compose-projects.ts";
import { docker } from "./sleepers.ts";

const redis = (appendfsync: string) => ({
  image: REDIS_IMAGE,
  command: `redis-server --dir /data --appendonly yes --appendfsync ${appendfsync}`,
  labels: { "steppe.region": "us" },
});
const IMAGE = "steppe:dev";
const PEER_ENV = [`NOMAD_PORT_echo=${ECHO_PORT}`, "NOMAD_PORT_control=0"];
const onNode = (...entrypoint: string[]) => ({ image: IMAGE, entrypoint, healthcheck: { disable: true } });
const folder = mkdtempSync(join(tmpdir(), "steppe-compose-"));
const PROJECT = {
  services: {
    safe: { ...redis("always"), volumes: ["named:/data"] },
    unsafe: { ...redis("no"), volumes: ["/data"] },
    disguised: { ...redis("no"), volumes: ["disguised:/data"] },
    shared: { ...redis("no"), volumes: ["./shared:/data"] },
    echo: {
      ...onNode("node", "-e", PROGRAM.split("$").join("$$")),
      environment: PEER_ENV,
      networks: ["second"],
      labels: { "steppe.region": "us" },
    },
    observer: { ...onNode("sleep", "10000"), networks: ["default", "second"] },
  },
  networks: { second: {} },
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

test("power-loss hits the private copy of a bind-backed volume, and reports a shared mount as uncovered", async () => {
  const inService = (script: string) =>
    docker("exec", `${cluster.networkName}-compose-disguised-1`, "sh", "-c", script);
  // Redis may still be starting after the last power loss.
  await eventually(() => expect(inService("stat -c '%u:%g %a' /data; ls /data")).toBe("70:71 750\nappendonlydir"));
  inService("echo lost >/data/file");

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

test("a service's volume can be full, failing and slow, unless it is the user's own directory", async () => {
  const write = [
    "exec",
    `${cluster.networkName}-compose-unsafe-1`,
    "dd",
    "if=/dev/zero",
    "of=/data/file",
    "count=1",
    "conv=fsync",
  ];
  for (const [kind, error] of [
    ["fill-disk", "No space left"],
    ["fail-disk", "Input/output error"],
  ] as const) {
    const { id } = await cluster.apply(`${kind} unsafe`);
    expect(() => docker(...write)).toThrow(error);
    await cluster.undo(id);
  }
  await expect(cluster.apply("fail-disk shared")).rejects.toThrow("has no lossy disk");
  const { id } = await cluster.apply("slow-disk unsafe -latency 1m");
  docker(...write.toSpliced(1, 0, "--detach"));
  await eventually(async () => {
    await cluster.refresh();
    expect(cluster.faults.at(-1)?.diskHits).toMatchObject([{ path: "/data/file", calls: 1 }]);
  });

  expect(await cluster.powerLoss("unsafe")).toContainEqual(
    expect.objectContaining({ path: "/data/file", effect: "lost file" }),
  );
  await cluster.undo(id);
  await cluster.restart("unsafe");
});

describe("connections to a machine that goes down", () => {
  const observe = () => spawnPeer(["docker", "exec", "-i", `${cluster.networkName}-compose-observer-1`], "node");

  async function joinRegion(name: string, ...flags: string[]): Promise<void> {
    const labels = [`--label=steppe.cluster=${cluster.networkName}`, "--label=steppe.region=us"];
    const env = PEER_ENV.map((it) => `--env=${it}`);
    await cluster.runContainer(name, ...labels, ...env, ...flags, "--entrypoint=node", IMAGE, "-e", PROGRAM);
  }

  test("are silent after power-loss of a node, docker task, server, Compose service or joined container", async () => {
    const observer = observe();
    const { call } = observer;
    const container = startClientContainer({
      network: cluster.networkName,
      from: "us/client-1",
      image: IMAGE,
      dir: undefined,
    });
    onTestFinished(() => container.remove());
    const client = spawnPeer(["docker", "exec", "-i", await container.started], "node");
    // A fixed address, because a restarted container could otherwise get a different one.
    const joined = { host: cluster.process("us/client-1").address.replace(/\d+$/, "100"), port: ECHO_PORT };
    const [task] = await Promise.all([
      runPeer(cluster, "us", { image: IMAGE }),
      joinRegion("joined", `--ip=${joined.host}`),
      joinRegion("removable", "--rm"),
    ]);
    const { host, port } = await task.call("self");
    const [linkHost, linkPort] = cluster.process("us/server-1").rpc.split(":");
    await call("watch", { host, port }, "direct");

    await expectDeadMachine(
      {
        node: [observer, task.address],
        ownNode: [client, task.address],
        service: [observer, { host: "echo", port: ECHO_PORT }],
        joined: [observer, joined],
      },
      {
        async begin() {
          await cluster.powerLoss("us");
          expect(await call("heard", { host, port }, "direct", QUIET_MS, ".")).toBe("nothing");
          expect(await client.call("connect", { host: linkHost, port: Number(linkPort) }, QUIET_MS)).toBe("timeout");
          expect(await client.call("tcp", { host: "observer", port: ECHO_PORT }, DEADLINE_MS)).toBe("ok");
        },
        end: () => cluster.restart("us"),
      },
    );
    // Before version 23, Docker resumes this container in its old network namespace.
    await eventually(async () =>
      expect(await call("tcp", { host: "removable", port: ECHO_PORT }, QUIET_MS)).toBe("ok"),
    );
  });

  test("are closed after a crash", async () => {
    const [{ call }, echo] = [observe(), { host: "echo", port: ECHO_PORT }];
    await call("watch", echo, "idle");

    await cluster.crash("echo");

    expect(await call("heard", echo, "idle", DEADLINE_MS)).toBe("FIN");
  });
});
