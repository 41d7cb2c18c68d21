// The life of a cluster in the background: it survives its holder, is stopped and resumed, and leaves nothing.
import { execFile } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Cluster, type ClusterStatus, callControls, readState, request } from "@steppe/cluster";
import { identify, isRunning, steppeCommand } from "@steppe/cluster/internal";
import { until } from "@steppe/runtime/internal";
import { afterEach, beforeEach, expect, onTestFinished, test } from "vitest";
import { mockTaskJob } from "../support/jobs.ts";

const [COMMAND = "", ...FIRST] = await steppeCommand();
const SMALL = ["-regions", "us", "-nats-nodes", "0", "-http-port", "0"];
const SLOW = { tags: ["slow"] };
const PATIENT = { timeoutMs: 120_000 };
let dir: string;
let folder: string;

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "steppe-life-"));
  folder = join(dir, "cluster");
});

afterEach(async () => {
  if (existsSync(folder)) await steppe("down");
  rmSync(dir, { recursive: true, force: true });
});

function steppe(...args: readonly string[]) {
  const { promise, resolve } = Promise.withResolvers<{ code: number | null; stdout: string; stderr: string }>();
  const child = execFile(COMMAND, [...FIRST, "cluster", ...args, "-dir", folder], (_, stdout, stderr) => {
    resolve({ code: child.exitCode, stdout, stderr });
  });
  return Object.assign(promise, { child });
}

async function json(...args: readonly string[]) {
  const { stdout, stderr } = await steppe(...args, "-json");
  expect(stderr).toBe("");
  const status: ClusterStatus & { token: string } = JSON.parse(stdout);
  const parts = status.regions.flatMap((region) => region.parts);
  return { ...status, parts, http: parts.find(({ role }) => role === "server")?.http ?? "" };
}

async function apply(operation: object): Promise<void> {
  await callControls(folder, "POST", "/v1/operations?observe=false", { body: operation, ...PATIENT });
}

/** Resolves with the process of its task. */
async function runJob(http: string) {
  const pidFile = join(dir, "task");
  const config = { command: "/bin/sh", args: ["-c", `echo $$ > '${pidFile}'; exec sleep 600`] };
  await request("PUT", `${http}/v1/jobs`, { Job: mockTaskJob("web", { driver: "raw_exec", config }) });
  return await processIn(pidFile);
}

async function signalHolder(signal: NodeJS.Signals): Promise<void> {
  const holder = await until("there is a holder", () => readState(folder)?.holder);
  process.kill(holder.pid, signal);
  if (signal !== "SIGSTOP") await until("the holder ends", () => !isRunning(holder));
}

/** Waits until the file names a process that runs. */
function processIn(file: string, pidOf: (text: string) => number = Number) {
  const find = () => [identify(pidOf(readFileSync(file, "utf8")))].find(isRunning);
  return until(`the process of ${file} runs`, find);
}

/** Pauses the server as it starts, so that the signal always comes before the cluster is ready. */
async function interruptUp(signal: NodeJS.Signals): Promise<number | null> {
  const up = steppe("up", ...SMALL);
  const server = await processIn(join(folder, "us/server-1/process.json"), (text) => JSON.parse(text).identity.pid);
  process.kill(server.pid, "SIGSTOP");
  up.child.kill(signal);
  await until("the server ends", () => !isRunning(server));
  return (await up).code;
}

test("a cluster survives its holder, and is resumed with its addresses, token and job", async () => {
  const first = await json("up", ...SMALL, "-acl");
  const manager = { headers: { "X-Nomad-Token": first.token } };
  const pidFile = join(dir, "task");
  const config = { command: "/bin/sh", args: ["-c", `echo $$ > ${pidFile}; exec sleep 600`] };
  const body = { Job: mockTaskJob("web", { driver: "raw_exec", config }) };
  expect((await request("PUT", `${first.http}/v1/jobs`, body)).status).toBe(403);
  expect((await request("PUT", `${first.http}/v1/jobs`, body, manager)).status).toBe(200);
  const task = await processIn(pidFile);
  await apply({ kind: "api-delay", target: "us", latencyMs: 1 });
  expect(await steppe("status")).toMatchObject({ code: 3, stdout: expect.stringContaining("1  api-delay us") });
  await apply({ kind: "pause", target: "us/client-1" });

  await signalHolder("SIGKILL");
  await until("the watchdog restores the API", () => request("GET", `${first.http}/v1/regions`));
  const adopted = await json("status");
  expect(adopted.parts).toEqual([first.parts[0], { ...first.parts[1], state: "paused" }]);
  expect(adopted.faults.map(({ id }) => id)).toEqual([1, 2]);
  expect(isRunning(task)).toBe(true);

  expect(await steppe("down", "-keep")).toMatchObject({ code: 0 });
  expect(isRunning(task)).toBe(false);
  expect(await steppe("status")).toMatchObject({ code: 2, stderr: expect.stringContaining("it is stopped") });
  expect(await steppe("logs", "us/server-1", "-servers", "3")).toMatchObject({
    stdout: expect.stringContaining("agent started"),
    stderr: expect.stringContaining("-servers does not apply"),
  });
  expect(await steppe("up", "-clients", "2")).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("-clients is 1, not 2"),
  });
  await expect(Cluster.start({ folder })).rejects.toThrow("contains a stopped cluster");

  const resumed = await steppe("up");
  expect(resumed).toMatchObject({ code: 0, stdout: expect.stringContaining(first.token) });
  // A test that runs beside this one may have taken a port meanwhile.
  const kept = first.parts.filter(({ id }) => !resumed.stderr.includes(`${id} has a new address`));
  for (const { http } of kept)
    expect((await request("GET", `${http}/v1/job/web`, undefined, manager)).status).toBe(200);
  const restarted = await processIn(pidFile);
  expect(await steppe("down")).toMatchObject({ code: 0 });
  expect([isRunning(restarted), existsSync(folder)]).toEqual([false, false]);
});

test("Ctrl-C during up leaves nothing", async () => {
  expect(await interruptUp("SIGINT")).toBe(130);
  expect(existsSync(folder)).toBe(false);
});

test("the death of up leaves nothing", SLOW, async () => {
  await interruptUp("SIGKILL");
  await until("the folder is gone", () => !existsSync(folder));
});

test(
  "of several up at once one wins; SIGTERM and an interrupted resume keep the data; -fresh erases",
  SLOW,
  async () => {
    const ups = await Promise.all([1, 2, 3].map(() => steppe("up", ...SMALL)));
    expect(ups.map(({ code }) => code).sort()).toEqual([0, 1, 1]);
    await request("PUT", `${(await json("status")).http}/v1/var/kept`, { Items: { a: "b" } });
    await signalHolder("SIGTERM");
    expect(await interruptUp("SIGINT")).toBe(130);
    expect((await request("GET", `${(await json("up")).http}/v1/var/kept`)).status).toBe(200);
    expect((await request("GET", `${(await json("up", "-fresh", ...SMALL)).http}/v1/var/kept`)).status).toBe(404);
  },
);

test("after all processes died, as in a power cut, up resumes, also with a port taken (2 regions)", SLOW, async () => {
  const { parts, http, token } = await json("up", "-regions", "us,eu", "-servers", "1", "-http-port", "0", "-acl");
  const manager = { headers: { "X-Nomad-Token": token } };
  await request("PUT", `${http}/v1/var/kept?region=eu`, { Items: { a: "b" } }, manager);
  await apply({ kind: "cut", target: "eu" });
  await signalHolder("SIGSTOP");
  for (const pid of parts.flatMap((part) => part.pid ?? [])) process.kill(pid, "SIGKILL");
  await signalHolder("SIGKILL");
  expect((await steppe("status")).code).toBe(2);
  const port = Number(parts.find(({ id }) => id === "eu/server-1")?.rpc.split(":")[1]);
  const squatter = createServer((socket) => socket.destroy()).listen(port, "127.0.0.1");
  onTestFinished(() => void squatter.close());
  expect(await steppe("up")).toMatchObject({
    code: 0,
    stderr: expect.stringContaining("eu/server-1 has a new address"),
  });
  expect((await request("GET", `${http}/v1/var/kept?region=eu`, undefined, manager)).status).toBe(200);
});

test("down removes everything without a holder or a usable state file", SLOW, async () => {
  const processes = (await json("up", ...SMALL)).parts.map(({ pid = 0 }) => identify(pid));
  const holder = await until("there is a holder", () => readState(folder)?.holder);
  writeFileSync(join(folder, "state.json"), "{");
  process.kill(holder.pid, "SIGKILL");
  expect(await steppe("up")).toMatchObject({ code: 1, stderr: expect.stringContaining("is corrupt") });
  expect(await steppe("down")).toMatchObject({ code: 0 });
  expect([processes.filter(isRunning), existsSync(folder)]).toEqual([[], false]);
});

test("a holder whose folder was removed leaves the next cluster there alone", SLOW, async () => {
  await json("up", ...SMALL, "-clients", "0");
  const old = await until("there is a holder", () => readState(folder)?.holder);
  renameSync(folder, join(dir, "trash"));
  const task = await runJob((await json("up", ...SMALL)).http);
  process.kill(old.pid, "SIGTERM");
  await until("the old holder ends", () => !isRunning(old));
  expect([isRunning(task), (await steppe("status")).code]).toEqual([true, 0]);
});

test("a holder that fails to take over leaves the tasks running", SLOW, async () => {
  const task = await runJob((await json("up", ...SMALL)).http);
  const file = join(folder, "state.json");
  const state = JSON.parse(readFileSync(file, "utf8"));
  const squatter = createServer().listen(0, "127.0.0.1");
  onTestFinished(() => void squatter.close());
  await once(squatter, "listening");
  const { port } = squatter.address() as AddressInfo;
  state.cluster.regions.push({ name: "eu", parts: [{ id: "eu/server-1", role: "server", httpPort: port }] });
  state.cluster.fixedPorts.push(port);
  writeFileSync(file, JSON.stringify(state));
  await signalHolder("SIGKILL");
  expect((await steppe("status")).stderr).toContain(`port ${port} is in use`);
  expect(isRunning(task)).toBe(true);
});
