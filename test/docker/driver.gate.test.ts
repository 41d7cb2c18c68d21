// The docker driver against a real engine.
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  compileDockerOptions,
  contextOf,
  DockerDriver,
  type ExecProcess,
  silent,
  startRequest,
  type TaskContext,
  type TaskHandle,
} from "@steppe/node-agent/internal";
import { createClock } from "@steppe/runtime";
import { DEADLINE_MS, eventually } from "@steppe/runtime/internal";
import { afterAll, afterEach, beforeAll, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { HostFolder } from "../support/host-folder.ts";
import { findEngine } from "./engine.ts";
import { type Registry, startRegistry } from "./registry.ts";
import { importSmallImage } from "./small-image.ts";

const IMAGE = "steppe-test/small:1";
let dir: string;
let drivers: DockerDriver[];
let handles: TaskHandle[];
let registry: Registry;

beforeAll(async () => {
  process.env.DOCKER_HOST = findEngine();
  importSmallImage(IMAGE);
  registry = await startRegistry(IMAGE, "ann", "secret");
});
afterAll(() => {
  registry.close();
  docker("rmi", "-f", IMAGE);
});
beforeEach(() => {
  drivers = [];
  handles = [];
  dir = mkdtempSync(join(tmpdir(), "steppe-docker-"));
  for (const sub of ["alloc/logs", "t/local", "t/secrets", "sup"]) mkdirSync(join(dir, sub), { recursive: true });
});
afterEach(async () => {
  await Promise.all(handles.map((handle) => handle.stop("SIGKILL", 0)));
  for (const handle of handles) handle.discard?.();
  await Promise.all(drivers.map((driver) => driver.close()));
  rmSync(dir, { recursive: true });
});

const docker = (...args: string[]) => execFileSync("docker", args, { encoding: "utf8" });

function driverWith(plugin: Record<string, unknown> = {}): DockerDriver {
  const machine = { cpuTotalMhz: 4000, coreCount: 2 };
  const options = compileDockerOptions(plugin, process.env);
  const driver = new DockerDriver({ options, nodeId: "n", machine, clock: createClock(), logger: silent });
  drivers.push(driver);
  return driver;
}

function contextFor(config: object, fields: Partial<TaskContext> = {}): TaskContext {
  const paths = { sharedDir: join(dir, "alloc"), logsDir: join(dir, "alloc/logs"), supervisorDir: join(dir, "sup") };
  const logs = { disabled: false, filesMax: 3, fileBytesMax: 1e6 };
  const allocId = dir.slice(-6);
  return contextOf(join(dir, "t"), { allocId, ...paths, logs, config: { image: IMAGE, ...config }, ...fields });
}

async function start(context: TaskContext, driver = driverWith(), notes: string[] = []): Promise<TaskHandle> {
  const handle = await driver.start(
    context,
    startRequest((text) => notes.push(text)),
  );
  handles.push(handle);
  return handle;
}

const sh = (script: string, fields?: Partial<TaskContext>) =>
  start(contextFor({ command: "sh", args: ["-c", script] }, fields));
const output = (stream = "stdout") => readFileSync(join(dir, `alloc/logs/t.${stream}.0`), "utf8");

test("docker: a task gets its environment and directories, and its output and exit code are reported", async () => {
  const handle = await sh("echo $A; echo err >&2; echo x >/local/f; touch /alloc/logs/no; exit 7", { env: { A: "1" } });
  const message = "Docker container exited with non-zero exit code: 7";
  expect(await handle.exited).toEqual({ exitCode: 7, signal: 0, message });
  expect([output(), output("stderr")]).toEqual([
    "1\n",
    expect.stringContaining("err\ntouch: /alloc/logs/no: Read-only"),
  ]);
  expect(readFileSync(join(dir, "t/local/f"), "utf8")).toBe("x\n");
});

test("docker: swapping a mount's source for a symlink during the start does not change what is mounted", async () => {
  const host = new HostFolder(`${dir}-host`);
  onTestFinished(() => rmSync(host.path, { recursive: true }));
  const sources = ["alloc/volume", "alloc/mount", "t/local"].map((name) => join(dir, name));
  for (const source of sources) {
    mkdirSync(source, { recursive: true });
    writeFileSync(join(source, "file"), "own\n");
  }
  writeFileSync(join(dir, "alloc/single"), "single\n");
  const secrets = join(dir, "t/secrets");
  // A shared mount, as under systemd: unmounting a bind-mounted copy of the tmpfs would unmount the original too.
  execFileSync("sh", [
    "-ec",
    'mount --bind "$0" "$0"; mount --make-shared "$0"; mount -t tmpfs none "$1"',
    dir,
    secrets,
  ]);
  writeFileSync(join(secrets, "file"), "secret\n");
  const driver = driverWith();
  const post = driver.engine.post.bind(driver.engine);
  vi.spyOn(driver.engine, "post").mockImplementation((path, call) => {
    for (const source of path.endsWith("/start") ? sources : []) {
      renameSync(source, `${source}.moved`);
      symlinkSync(host.path, source);
    }
    return post(path, call);
  });
  const config = {
    command: "cat",
    args: ["/volume/file", "/mount/file", "/local/file", "/single", "/task/secrets/file"],
    volumes: ["../alloc/volume:/volume", "../alloc/single:/single:ro", ".:/task", "../alloc/missing:/missing"],
    mount: [{ type: "bind", source: "../alloc/mount", target: "/mount" }],
  };
  try {
    await (await start(contextFor(config, { hasSiblings: true }), driver)).exited;
    expect(output()).toBe("own\nown\nown\nsingle\nsecret\n");
    const mounts = readFileSync("/proc/self/mounts", "utf8")
      .split("\n")
      .map((line) => line.split(" ")[1]);
    expect(mounts.filter((path) => path?.startsWith(`${dir}/`))).toEqual([secrets]);
  } finally {
    execFileSync("umount", ["-l", dir]);
  }
});

test("docker: an agent that cannot mount gives a task with siblings only sources that they cannot replace", async () => {
  const host = new HostFolder(`${dir}-host`);
  onTestFinished(() => rmSync(host.path, { recursive: true }));
  // As for an agent that is not root.
  writeFileSync(join(dir, "mount"), "#!/bin/sh\nexit 32", { mode: 0o755 });
  vi.stubEnv("PATH", `${dir}:${process.env.PATH}`);
  onTestFinished(() => void vi.unstubAllEnvs());
  writeFileSync(join(dir, "t/local/file"), "own\n");
  mkdirSync(join(dir, "alloc/data"));
  symlinkSync("../../alloc/data", join(dir, "t/local/shared"));
  const driver = driverWith();
  const run = (config: object) => start(contextFor(config, { hasSiblings: true }), driver);
  for (const source of ["../alloc/data", "local/shared", "..", "../other"]) {
    await expect(run({ volumes: [`${source}:/x`] }), source).rejects.toThrow("use /alloc in the container");
  }
  await expect(run({ mount: [{ type: "bind", source: "../alloc/data", target: "/x" }] })).rejects.toThrow("use /alloc");

  const post = driver.engine.post.bind(driver.engine);
  const logs = join(dir, "alloc/logs");
  vi.spyOn(driver.engine, "post").mockImplementation(async (path, call) => {
    if (!path.endsWith("/start")) return post(path, call);
    renameSync(logs, `${logs}.moved`);
    symlinkSync(host.path, logs);
    const reply = await post(path, call);
    rmSync(logs);
    renameSync(`${logs}.moved`, logs);
    return reply;
  });
  const script = "cat /own /alloc/logs/file >/local/seen";
  await (await run({ command: "sh", args: ["-c", script], volumes: ["local/file:/own", "../alloc:/shared"] })).exited;
  expect(readFileSync(join(dir, "t/local/seen"), "utf8")).toBe("own\n");
});

test("docker: a terminal's output is captured even with the logging driver none", async () => {
  const config = { command: "printf", args: ["one\\ntwo"], tty: true, logging: [{ type: "none" }] };
  await (await start(contextFor(config))).exited;
  expect([output(), output("stderr")]).toEqual(["one\r\ntwo", ""]);
});

test("docker: a task that exceeds its memory limit is reported as OOM killed", async () => {
  const [allocate, exit] = [join(dir, "t/local/allocate"), join(dir, "t/local/exit")];
  execFileSync("mkfifo", [allocate, exit]);
  const resources = { cpuMhz: 100, cores: [], memoryMb: 12, memoryMaxMb: 0 };
  const script = "read x </local/allocate; tail /dev/zero; code=$?; read x </local/exit; exit $code";
  const handle = await sh(script, { resources });
  // Docker can miss a kill during the start, because containerd watches the cgroup only after `runc start`.
  execFileSync("sh", ["-c", `echo >${allocate}`]);
  // Docker also misses the kill if it learns of the container's exit first.
  const filters = ["--filter=event=oom", `--filter=container=${handle.state.container}`];
  await eventually(() => expect(docker("events", "--since=1h", "--until=0s", ...filters)).not.toBe(""));
  execFileSync("sh", ["-c", `echo >${exit}`]);
  expect(await handle.exited).toMatchObject({ exitCode: 137, message: "OOM Killed", oomKilled: true });
});

test("docker: an agent that recovers a task gets all its output and its exit code", async () => {
  const context = contextFor({ command: "sh", args: ["-c", "echo one; read x </local/go; echo two; exit 3"] });
  execFileSync("mkfifo", [join(dir, "t/local/go")]);
  const first = await start(context);
  await eventually(() => expect(output()).toBe("one\n"));
  first.detach();
  handles = [];
  execFileSync("sh", ["-c", `echo >${join(dir, "t/local/go")}`]);
  const second = await driverWith().recover(context, first.state);
  expect(await second?.exited).toMatchObject({ exitCode: 3 });
  expect(output()).toBe("one\ntwo\n");
  second?.discard?.();
  await drivers.at(-1)?.close();
  expect(await driverWith().recover(context, first.state)).toBeUndefined();
});

test("docker: a task receives signals, reports its usage, and is killed if it ignores the stop signal", async () => {
  const handle = await sh("trap 'echo usr' USR1; trap 'echo term; exit 4' TERM; echo up; while :; do sleep 0.05; done");
  await eventually(() => expect(output()).toBe("up\n"));
  await handle.signal("SIGUSR1");
  await eventually(() => expect(output()).toContain("usr"));
  await expect(handle.signal("SIGNONE")).rejects.toThrow("SIGNONE");
  expect((await handle.usage())?.memoryBytes).toBeGreaterThan(10_000);
  await handle.stop("", DEADLINE_MS);
  expect(await handle.exited).toMatchObject({ exitCode: 4 });
  const deaf = await sh("trap '' TERM INT; echo deaf; while :; do sleep 0.05; done");
  await eventually(() => expect(output()).toContain("deaf"));
  await deaf.stop("SIGINT", 100);
  expect(await deaf.exited).toMatchObject({ exitCode: 137 });
});

test("docker: exec runs a command in the task's container, with and without a terminal", async () => {
  const context = contextFor({});
  const driver = driverWith();
  await start(context, driver);
  const plain = driver.exec(context, ["sh", "-c", "cat; echo no >&2; exit 5"], false);
  plain.write(Buffer.from("typed\n"));
  plain.closeInput();
  expect(await outcome(plain)).toEqual({ exitCode: 5, stdout: "typed\n", stderr: "no\n" });
  const terminal = driver.exec(context, ["sh", "-c", "read x; until stty size | grep 33; do sleep 0.05; done"], true);
  terminal.resize(33, 99);
  terminal.write(Buffer.from("\n"));
  expect(await outcome(terminal)).toMatchObject({ exitCode: 0, stdout: expect.stringContaining("33 99") });
  expect(await outcome(driver.exec(context, ["nothing-there"], false))).toMatchObject({ exitCode: 126 });
});

test("docker: concurrent tasks share one authenticated pull, and the image is removed after its last use", async () => {
  const image = `${registry.address}/own/app:2`;
  const auth = { username: "ann", password: "secret" };
  await expect(start(contextFor({ image }))).rejects.toMatchObject({
    message: expect.stringContaining("Failed to pull"),
  });
  const driver = driverWith({ gc: { image_delay: "100ms" } });
  const before = registry.requests.length;
  const notes: string[] = [];
  // Otherwise the pull could end before the second task has looked for the image.
  registry.held = eventually(() => expect(notes).toHaveLength(2));
  const two = await Promise.all(
    ["a", "b"].map((taskName) => start(contextFor({ image, auth: [auth] }, { taskName }), driver, notes)),
  );
  expect(notes).toEqual(["Downloading image", "Downloading image"]);
  expect(registry.requests.slice(before).filter((it) => it.startsWith("GET") && it.includes("manifests"))).toHaveLength(
    1,
  );
  await Promise.all(two.map((handle) => handle.stop("SIGKILL", 0)));
  for (const handle of two) handle.discard?.();
  await eventually(() => expect(docker("images", "-q", image)).toBe(""));
});

test("docker: an image is removed if its container disappeared while the agent was down", async () => {
  const image = `${registry.address}/own/app:3`;
  const context = contextFor({ image, auth: [{ username: "ann", password: "secret" }] });
  const driver = driverWith({ gc: { image_delay: "100ms" } });
  const first = await start(context, driver);
  first.detach();
  handles = [];
  docker("rm", "--force", String(first.state.container));
  expect(await driver.recover(context, first.state)).toBeUndefined();
  await eventually(() => expect(docker("images", "-q", image)).toBe(""));
});

test("docker: a local image is used while its registry is unreachable", async () => {
  const gone = await startRegistry(IMAGE, "", "");
  gone.close();
  const image = `${gone.address}/own/app:latest`;
  docker("tag", IMAGE, image);
  const notes: string[] = [];
  await start(contextFor({ image, force_pull: true }), driverWith(), notes);
  expect(notes).toEqual(["Downloading image", expect.stringContaining("using the local one")]);
  docker("rmi", "-f", image);
});

test("docker: a failed start reports its reason, and whether it is recoverable", async () => {
  await expect(start(contextFor({ command: "nothing-there" }))).rejects.toMatchObject({
    recoverable: false,
    message: expect.stringContaining("executable file not found"),
  });
  const away = driverWith({ endpoint: `unix://${dir}/none.sock` });
  await expect(start(contextFor({}), away)).rejects.toMatchObject({
    recoverable: true,
    message: expect.stringContaining("Failed to connect to docker daemon"),
  });
});

async function outcome(process: ExecProcess): Promise<{ exitCode: number; stdout: string; stderr: string }> {
  const told = { stdout: "", stderr: "" };
  process.output((stream, data) => {
    if (data !== undefined) told[stream] += Buffer.from(data).toString("utf8");
  });
  const { exitCode } = await process.exited;
  return { exitCode, ...told };
}
