// A cluster in the background, after rarer accidents than those of lifecycle.gate.test.ts.
import { once } from "node:events";
import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import { readState, request } from "@steppe/cluster";
import { identify, isRunning } from "@steppe/cluster/internal";
import { until } from "@steppe/runtime/internal";
import { expect, onTestFinished, test } from "vitest";
import { mockTaskJob } from "../support/jobs.ts";
import {
  apply,
  dir,
  folder,
  interruptUp,
  json,
  processIn,
  SMALL,
  signalHolder,
  steppe,
  useFolders,
} from "./background-cluster.ts";

useFolders();

/** Runs a job, and resolves with the process of the job's task. */
async function runJob(http: string) {
  const pidFile = join(dir, "task");
  const config = { command: "/bin/sh", args: ["-c", `echo $$ > '${pidFile}'; exec sleep 600`] };
  await request("PUT", `${http}/v1/jobs`, { Job: mockTaskJob("web", { driver: "raw_exec", config }) });
  return await processIn(pidFile);
}

test("SIGKILL during up leaves nothing", async () => {
  await interruptUp("SIGKILL");
  await until("the folder is gone", () => !existsSync(folder));
});

test("one of several concurrent ups wins; SIGTERM and an interrupted resume keep data; -fresh erases it", async () => {
  const ups = await Promise.all([1, 2, 3].map(() => steppe("up", ...SMALL)));
  expect(ups.map(({ code }) => code).sort()).toEqual([0, 1, 1]);
  await request("PUT", `${(await json("status")).http}/v1/var/kept`, { Items: { a: "b" } });
  await signalHolder("SIGTERM");
  expect(await interruptUp("SIGINT")).toBe(130);
  expect((await request("GET", `${(await json("up")).http}/v1/var/kept`)).status).toBe(200);
  expect((await request("GET", `${(await json("up", "-fresh", ...SMALL)).http}/v1/var/kept`)).status).toBe(404);
});

test("up resumes a cluster whose processes were all killed, even if a port is taken (2 regions)", async () => {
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

test("a cluster of a release before 0.5.0 is refused while it runs, stopped if its daemon dies, and resumed", async () => {
  function asOlderRelease(): void {
    const file = join(folder, "state.json");
    const { release: _, ...state } = JSON.parse(readFileSync(file, "utf8"));
    writeFileSync(file, JSON.stringify({ ...state, settings: { ...state.settings, "log-level": undefined } }));
  }
  await request("PUT", `${(await json("up", ...SMALL, "-clients", "0")).http}/v1/var/kept`, { Items: { a: "b" } });
  asOlderRelease();
  expect(await steppe("crash", "us")).toMatchObject({ code: 1, stderr: expect.stringContaining("before 0.5.0") });
  expect(await steppe("down", "-keep")).toMatchObject({ code: 0 });

  const processes = (await json("up")).parts.map(({ pid = 0 }) => identify(pid));
  asOlderRelease();
  await signalHolder("SIGKILL");
  await until("the cluster is stopped", async () => (await steppe("status")).stderr.includes("it is stopped"));
  expect(processes.filter(isRunning)).toEqual([]);
  expect((await request("GET", `${(await json("up")).http}/v1/var/kept`)).status).toBe(200);
});

test("down removes everything without a daemon or a usable state file", async () => {
  const processes = (await json("up", ...SMALL)).parts.map(({ pid = 0 }) => identify(pid));
  const holder = await until("there is a holder", () => readState(folder)?.holder);
  writeFileSync(join(folder, "state.json"), "{");
  process.kill(holder.pid, "SIGKILL");
  expect(await steppe("up")).toMatchObject({ code: 1, stderr: expect.stringContaining("is corrupt") });
  expect(await steppe("down")).toMatchObject({ code: 0 });
  expect([processes.filter(isRunning), existsSync(folder)]).toEqual([[], false]);
});

test("a daemon whose directory was removed leaves a new cluster at that path alone", async () => {
  await json("up", ...SMALL, "-clients", "0");
  const old = await until("there is a holder", () => readState(folder)?.holder);
  renameSync(folder, join(dir, "trash"));
  const task = await runJob((await json("up", ...SMALL)).http);
  process.kill(old.pid, "SIGTERM");
  await until("the old holder ends", () => !isRunning(old));
  expect([isRunning(task), (await steppe("status")).code]).toEqual([true, 0]);
});

test("a daemon that fails to take over leaves the tasks running", async () => {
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
