// Real processes, on the machine's clock: each wait is for a process to do something.
import { spawn } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createClock } from "@steppe/runtime";
import { eventually } from "@steppe/runtime/internal";
import { BOOT_ID, processStart } from "@steppe/runtime/process-stat";
import { afterEach, beforeEach, expect, test } from "vitest";
import { contextOf, silent, startRequest } from "../testing/fixtures.ts";
import type { TaskContext, TaskHandle } from "./driver.ts";
import { createRawExecDriver } from "./raw-exec.ts";

const driver = createRawExecDriver({ clock: createClock(), logger: silent });
let dir: string;
let handles: TaskHandle[];

beforeEach(() => {
  handles = [];
  dir = mkdtempSync(join(tmpdir(), "steppe-exec-"));
  for (const sub of ["task", "logs", "sup"]) mkdirSync(join(dir, sub));
});
afterEach(async () => {
  await Promise.all(handles.map((handle) => handle.stop("SIGKILL", 0)));
  rmSync(dir, { recursive: true });
});

function context(command: string, args: unknown[] = [], env: Record<string, string> = {}): TaskContext {
  return contextOf(join(dir, "task"), {
    logsDir: join(dir, "logs"),
    supervisorDir: join(dir, "sup"),
    env: { PATH: process.env.PATH ?? "", ...env },
    config: { command, args },
    logs: { disabled: false, filesMax: 2, fileBytesMax: 1000 },
  });
}

async function start(given: TaskContext): Promise<TaskHandle> {
  const handle = await driver.start(given, startRequest());
  handles.push(handle);
  return handle;
}

const sh = (script: string, env: Record<string, string> = {}) => start(context("/bin/sh", ["-c", script], env));
const output = (stream = "stdout") => readFileSync(join(dir, "logs", `t.${stream}.0`), "utf8");
const until = (check: () => void) => eventually(check);
const ready = () => until(() => expect(output()).toContain("ready"));

test("raw_exec: exit codes are the command's", async () => {
  expect(await (await sh("exit 0")).exited).toEqual({ exitCode: 0, signal: 0, message: "" });
  expect(await (await sh("exit 7")).exited).toMatchObject({ exitCode: 7, signal: 0 });
  expect(await (await sh("kill -TERM $$")).exited).toMatchObject({ exitCode: 143, signal: 15 });
});

test("raw_exec: a command gets its environment, arguments, working directory and log files", async () => {
  const handle = await start(
    context("/bin/sh", ["-c", 'echo "$GREETING $1 $PWD"; echo oops >&2', "x", "a b"], { GREETING: "hello" }),
  );
  await handle.exited;
  expect(output()).toBe(`hello a b ${join(dir, "task")}\n`);
  expect(output("stderr")).toBe("oops\n");
});

test("raw_exec: a task runs on the cores that it is given", async () => {
  const given = context("grep", ["Cpus_allowed_list", "/proc/self/status"]);
  await (await start({ ...given, resources: { ...given.resources, cores: [0] } })).exited;
  expect(output()).toBe("Cpus_allowed_list:\t0\n");
});

test("raw_exec: the command runs only once its handle is stored", async () => {
  const stored = Promise.withResolvers<void>();
  const first = await start({ ...context("/bin/sh", ["-c", "echo first >>order"]), stored: stored.promise });
  await (await start({ ...context("/bin/sh", ["-c", "echo second >>order"]), taskName: "other" })).exited;
  stored.resolve();
  await first.exited;
  expect(readFileSync(join(dir, "task/order"), "utf8")).toBe("second\nfirst\n");
});

test("raw_exec: a missing command is an unrecoverable error", async () => {
  await expect(start(context("no-such-command"))).rejects.toMatchObject({ recoverable: false });
  await expect(start(context(""))).rejects.toMatchObject({ message: "missing command for raw_exec driver" });
});

test("raw_exec: the kill signal defaults to SIGINT, and reaches the command", async () => {
  const handle = await sh('trap "exit 5" INT; echo ready; while :; do sleep 0.05; done');
  await ready();
  await handle.stop("", 60_000);
  expect(await handle.exited).toMatchObject({ exitCode: 5 });
});

test("raw_exec: a command that is stopped as it starts gets its kill signal", async () => {
  for (let attempt = 0; attempt < 20; attempt++) {
    const handle = await start({ ...context("sleep", ["300"]), attempt });
    await handle.stop("SIGTERM", 20_000);
    expect(await handle.exited).toMatchObject({ signal: 15 });
  }
});

test("raw_exec: a command that is signalled as it starts gets the signal", async () => {
  for (let attempt = 0; attempt < 20; attempt++) {
    const handle = await start({ ...context("sleep", ["20"]), attempt });
    await handle.signal("SIGHUP");
    expect(await handle.exited).toMatchObject({ signal: 1 });
  }
});

test("raw_exec: a command that ignores the signal is killed after the timeout", async () => {
  const handle = await sh('trap "" TERM; echo ready; while :; do sleep 0.05; done');
  await ready();
  await handle.stop("SIGTERM", 100);
  expect(await handle.exited).toMatchObject({ exitCode: 137, signal: 9 });
});

test("raw_exec: the rest of the process group is killed when the command exits", async () => {
  const handle = await sh('sleep 300 & echo "ready $!"; exit 0');
  await handle.exited;
  const left = Number(output().split(" ")[1]);
  await until(() => expect(processStart(left)).toBeUndefined());
});

test("raw_exec: a task that is recovered while running reports its exit code", async () => {
  const go = join(dir, "go");
  const given = context("/bin/sh", ["-c", `until [ -e ${go} ]; do sleep 0.02; done; exit 9`]);
  const first = await start(given);
  first.detach();
  const again = await driver.recover(given, JSON.parse(JSON.stringify(first.state)));
  writeFileSync(go, "");
  expect(await again?.exited).toMatchObject({ exitCode: 9 });
});

test("raw_exec: a task of 0.1.0 is to be restarted if it still runs, and otherwise keeps its exit code", async () => {
  const given = context("/bin/sleep", ["600"]);
  const first = await start(given);
  const state = { ...first.state, exitFile: join(dir, ".supervisor/old.exit") };
  const recovered = [await driver.recover(given, first.state), await driver.recover(given, state)];
  expect(recovered.map((it) => it?.restartReason)).toEqual([undefined, "Steppe 0.1.0 started this task"]);

  await first.stop("SIGKILL", 0);
  await Promise.all(recovered.map((it) => it?.exited));
  mkdirSync(join(dir, ".supervisor"));
  writeFileSync(state.exitFile, "4\n");
  const ended = await driver.recover(given, state);
  expect([ended?.restartReason, (await ended?.exited)?.exitCode]).toEqual([undefined, 4]);
});

test("raw_exec: a task that is recovered after it exited reports its exit code", async () => {
  const given = context("/bin/sh", ["-c", "exit 4"]);
  const first = await start(given);
  await first.exited;
  expect(await (await driver.recover(given, first.state))?.exited).toMatchObject({ exitCode: 4 });
});

test("raw_exec: a process with the task's PID but another start time is not recovered", async () => {
  const state = { pid: process.pid, startTicks: "1", bootId: "x", exitFile: join(dir, "none") };
  expect(await driver.recover(context("/bin/true"), state)).toBeUndefined();
});

test("raw_exec: a process that reuses the PID of an exited task is not killed", async () => {
  const bystander = spawn("sleep", ["300"], { detached: true, stdio: "ignore" });
  const pid = bystander.pid as number;
  const exitFile = join(dir, "sup", "t.0.exit");
  writeFileSync(exitFile, "2\n");
  const handle = await driver.recover(context("/bin/true"), { pid, startTicks: "1", bootId: BOOT_ID, exitFile });
  expect(await handle?.exited).toMatchObject({ exitCode: 2 });
  await handle?.stop("SIGKILL", 0);
  expect(processStart(pid)).toBeDefined();
  bystander.kill("SIGKILL");
});

test("raw_exec: work_dir, denied_envvars and oom_score_adj are applied", async () => {
  const given = context("/bin/sh", ["-c", 'echo "$PWD [$SECRET] [$KEPT]"; cat /proc/self/oom_score_adj'], {
    SECRET: "x",
    KEPT: "y",
  });
  const config = { ...given.config, work_dir: tmpdir(), oom_score_adj: 500, denied_envvars: ["SECRET"] };
  await (await start({ ...given, config })).exited;
  expect(output()).toBe(`${tmpdir()} [] [y]\n500\n`);
});

test("raw_exec: an unknown option is an unrecoverable error", async () => {
  const given = { ...context("/bin/true"), config: { command: "/bin/true", workdir: "/" } };
  await expect(start(given)).rejects.toMatchObject({
    message: 'config has no option "workdir"; did you mean "work_dir"?',
    recoverable: false,
  });
});

test("raw_exec: a task runs as its configured user", async () => {
  const given = { ...context("/bin/sh", ["-c", "id -un; id -Gn >/dev/stdout; exit 3"]), user: "nobody" };
  expect(await (await start(given)).exited).toMatchObject({ exitCode: 3 });
  expect(output()).toBe("nobody\nnogroup\n");
});

test.for([true, false])("raw_exec: memory is limited only with enforce_limits (%s)", async (enforce_limits) => {
  const limiting = createRawExecDriver({ clock: createClock(), logger: silent }, { enforce_limits });
  const given = context("/bin/sh", ["-c", "head -c 60000000 /dev/zero | tail >/dev/null"]);
  const handle = await limiting.start({ ...given, resources: { ...given.resources, memoryMb: 16 } }, startRequest());
  handles.push(handle);
  expect((await handle.exited).exitCode).toBe(enforce_limits ? 137 : 0);
});

test("raw_exec: the command inherits no descriptor above 2", async () => {
  await (await sh("for n in 2 3 4 5 6 7 8 9; do [ -e /dev/fd/$n ] && echo $n; done")).exited;
  expect(output()).toBe("2\n");
});
