// One small cluster goes through every fault of a machine. The tests build on each other.
import { execFileSync } from "node:child_process";
import { subscribe } from "node:diagnostics_channel";
import { existsSync, readFileSync } from "node:fs";
import type { Socket } from "node:net";
import { text } from "node:stream/consumers";
import { ContainerCluster, request } from "@steppe/cluster/testing";
import { DEADLINE_MS, until } from "@steppe/runtime/internal";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { Json } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { buildImages, findEngine } from "./engine.ts";

const DAY_MS = 86_400_000;
const NOBODY = 65_534;
const PORT = 8080;
const TELLS_TIME = `require("net").createServer((socket) => socket.end(String(Date.now()))).listen(${PORT})`;

let cluster: ContainerCluster;
/** Every address that this thread has tried to connect to. */
const dialled = new Set<string>();
subscribe("net.client.socket", (message) => {
  (message as { socket: Socket }).socket.on("connectionAttempt", (address) => dialled.add(address));
});

const docker = (...args: string[]) => execFileSync("docker", args, { encoding: "utf8" }).trim();
const projectFilter = () => `--filter=name=${cluster.networkName}`;
const node = () => cluster.process("north/client-1");
const ask = (method: string, path: string, body?: unknown) =>
  cluster.region("north").request<Json>(method, path, body, { timeoutMs: DEADLINE_MS });
const taskTime = async () => Number(await text(await cluster.connect(node().address, PORT)));
const write = (name: string, timeoutMs = 10_000) =>
  cluster.region("north").request<Json>("PUT", `/v1/var/${name}`, { Items: { a: "x".repeat(10_000) } }, { timeoutMs });
const isWritten = (name: string, timeoutMs?: number) =>
  write(name, timeoutMs).then(
    ({ status }) => status === 200,
    () => false,
  );
const takesWrites = (name: string) => until("the region takes writes", () => isWritten(name));

beforeAll(async () => {
  process.env.DOCKER_HOST = findEngine();
  buildImages();
  cluster = await ContainerCluster.start({
    regions: ["north"],
    servers: 1,
    acl: true,
    image: "steppe:dev",
    diskSizeMb: 32,
  });
  const task = { Name: "time", Driver: "raw_exec", Config: { command: "node", args: ["-e", TELLS_TIME] } };
  const group = { Name: "time", Tasks: [task], RestartPolicy: { Attempts: 10, Delay: 1e8 } };
  expect(await ask("PUT", "/v1/jobs", { Job: { ID: "time", TaskGroups: [group] } })).toMatchObject({ status: 200 });
  await until("the task answers", taskTime);
});

afterAll(() => cluster?.close());

test("the API needs the token, and the router takes no commands from a node", async () => {
  expect(await request("GET", `${cluster.region("north").http}/v1/jobs`)).toMatchObject({ status: 403 });
  const command = node().exec("wget", "-O-", "--post-data=[[]]", "http://router:7000/setRules");
  await expect(command).rejects.toThrow("403");
});

test("on the host, only the owner reaches an agent, and only through the cluster's addresses", () => {
  const server = cluster.process("north/server-1");
  const status = (host: string, uid: number) =>
    String(
      execFileSync("curl", ["-so/dev/null", "-w%{http_code}", `http://${host}/v1/agent/health`], { uid, cwd: "/" }),
    );
  const own = [server.http, server.directHttp].map((it) => new URL(it).host);
  const hosts = [...own, docker("port", server.container, "4646"), `${server.address}:4646`];

  expect(hosts.map((it) => status(it, 0))).toEqual(["200", "200", "403", "403"]);
  expect(hosts.map((it) => status(it, NOBODY))).toEqual(["403", "403", "403", "403"]);
});

test("a container reaches the API by each of its names", async () => {
  const { address, container } = cluster.process("north/server-1");
  for (const host of ["north-api", "north-server-1", "north-client-1", container, address])
    expect(await node().exec("wget", "-qO-", `http://${host}:4646/v1/agent/health`)).toContain("ok");
});

test("connectToTask reaches a node, but not NATS, gRPC, the router or the host", async () => {
  (await cluster.connectToTask("north-client-1", 4646)).destroy();
  const router = cluster.process("north/nats-1").rpc.split(":");
  const routerAddress = (
    await node().exec("node", "-e", `dns.lookup("${router[0]}", (_, it) => console.log(it))`)
  ).trim();
  const refused = [
    ["north-nats-1", 4222],
    [cluster.process("north/server-1").address, 4647],
    [routerAddress, Number(router[1])],
    ["127.0.0.1", Number(new URL(cluster.region("north").http).port)],
  ] as const;
  for (const [host, port] of refused)
    await expect(cluster.connectToTask(host, port)).rejects.toThrow("not the address");
});

test("the link to NATS can be cut and slowed", async () => {
  await cluster.cut("north/nats-1");
  expect(await isWritten("cut", 500)).toBe(false);
  await cluster.heal();
  await takesWrites("healed");

  await cluster.slow("north/server-1", "north/nats-1", { latencyMs: 100 });
  const begun = performance.now();
  await takesWrites("slow");
  expect(performance.now() - begun).toBeGreaterThan(190);
  await cluster.heal();
});

test("a clock fault shifts the time of a node's tasks, and is refused for NATS", async () => {
  const fault = await cluster.apply("clock north/client-1 -offset 48h");
  expect(await taskTime()).toBeGreaterThan(Date.now() + DAY_MS);
  await cluster.undo(fault?.id ?? 0);
  expect(await taskTime()).toBeLessThan(Date.now() + DAY_MS);
  await expect(cluster.apply("clock north/nats-1 -offset 1s")).rejects.toThrow("does not apply");
});

test("a full disk fails writes with ENOSPC until it is undone", async () => {
  const writeFile = () => node().exec("dd", "if=/dev/zero", "of=/data/file", "bs=1M", "count=4");
  const fault = await cluster.apply("fill-disk north/client-1");
  await expect(writeFile()).rejects.toThrow("No space left on device");
  await cluster.undo(fault?.id ?? 0);
  await writeFile();
});

test("a region takes no writes while the disk of its NATS is full", async () => {
  const fault = await cluster.apply("fill-disk north/nats-1");
  expect(await isWritten("full", 500)).toBe(false);
  const { logFile } = cluster.process("north/nats-1");
  await until("NATS notices", () => readFileSync(logFile, "utf8").includes("no space left"));
  await cluster.undo(fault?.id ?? 0);
  await takesWrites("freed");
});

test("freeze and crash reach the task, which comes back at its address", async () => {
  await cluster.freeze("north/client-1");
  expect(await node().tasks()).toMatchObject([{ task: "time", state: "frozen" }]);
  await cluster.resume("north/client-1");
  expect(await node().tasks()).toMatchObject([{ state: "running" }]);

  await cluster.crash("north/client-1");
  expect(await node().tasks()).toEqual([]);
  await cluster.restart("north/client-1");
  await until("the task answers again", taskTime);
});

test("a container that was stopped from outside is seen as stopped, and its log has each start once", async () => {
  docker("stop", "-t", String(DEADLINE_MS / 1000), node().container);
  await cluster.refresh();
  expect(node().state).toBe("stopped");
  expect(readFileSync(node().logFile, "utf8").match(/agent started/g)).toHaveLength(2);
});

test("a suspended cluster comes back with its data", async () => {
  await cluster.suspend();
  expect(docker("ps", "--quiet", projectFilter())).toBe("");

  cluster = await ContainerCluster.restore(cluster.folder, JSON.parse(JSON.stringify(cluster.state())));
  expect(await ask("GET", "/v1/var/healed")).toMatchObject({ status: 200 });
});

test("after kill -9 of all containers the job runs again, and a new one is scheduled", async () => {
  await cluster.kill("north");
  await cluster.restart("north");
  await takesWrites("restarted");
  expect(await ask("PUT", "/v1/jobs", { Job: mockTaskJob("new") })).toMatchObject({ status: 200 });
  await until("it runs", async () => (await ask("GET", "/v1/job/new/allocations")).body[0].ClientStatus === "running");
  await until("the task answers again", taskTime);
});

test("replaceImage restarts a process on this installation's code", async () => {
  const worker = cluster.process("north/worker-1");
  await worker.replaceImage();
  expect(worker.state).toBe("running");
  expect(await worker.exec("cat", "/proc/mounts")).toContain("/app/dist");
});

test("a wiped region comes back empty, at the same address", async () => {
  const { http } = cluster.region("north");
  for (const verb of ["crash", "wipe", "restart"]) await cluster.apply(`${verb} north`);
  await takesWrites("afterwards");
  expect(cluster.region("north").http).toBe(http);
  expect(await ask("GET", "/v1/var/healed")).toMatchObject({ status: 404 });
});

test("the tests above needed no route to a container, and no bind mount", () => {
  expect([...dialled].filter((it) => `unix://${it}` !== findEngine())).toEqual(["127.0.0.1"]);
  const containers = docker("ps", "--quiet", projectFilter()).split("\n");
  expect(docker("inspect", "--format={{range .Mounts}}{{.Type}} {{end}}", ...containers)).not.toContain("bind");
});

test("close leaves no container, volume or directory", async () => {
  const filter = projectFilter();
  await cluster.freeze("north/client-1");
  await cluster.close();
  expect(docker("ps", "--all", "--quiet", filter) + docker("volume", "ls", "--quiet", filter)).toBe("");
  expect(existsSync(cluster.folder)).toBe(false);
});
