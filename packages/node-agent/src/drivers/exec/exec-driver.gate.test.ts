// Real processes in namespaces of their own, which only root can make.
import { chmodSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createClock } from "@steppe/runtime";
import { eventually } from "@steppe/runtime/internal";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { contextOf, silent } from "../../testing/fixtures.ts";
import type { TaskContext, TaskHandle } from "../driver.ts";
import { ExecDriver } from "./exec-driver.ts";

const driver = new ExecDriver({ clock: createClock(), logger: silent, config: { privatePaths: [] } });
let dir: string;
let handles: TaskHandle[];

beforeEach(() => {
  handles = [];
  dir = mkdtempSync(join(tmpdir(), "steppe-exec-"));
  for (const sub of ["alloc/logs", "t/local", "t/tmp", "t/secrets", "sup"]) {
    mkdirSync(join(dir, sub), { recursive: true });
  }
  // The same mode as in a real allocation directory.
  chmodSync(join(dir, "t/local"), 0o777);
});
afterEach(async () => {
  await Promise.all(handles.map((handle) => handle.stop("SIGKILL", 0)));
  for (const handle of handles) handle.discard?.();
  rmSync(dir, { recursive: true });
});

function contextFor(script: string, fields: Partial<TaskContext> = {}): TaskContext {
  return contextOf(join(dir, "t"), {
    allocId: dir.slice(-6),
    sharedDir: join(dir, "alloc"),
    logsDir: join(dir, "alloc/logs"),
    supervisorDir: join(dir, "sup"),
    env: { PATH: "/usr/bin:/bin" },
    config: { command: "sh", args: ["-c", script] },
    logs: { disabled: false, filesMax: 1, fileBytesMax: 1e6 },
    ...fields,
  });
}

async function sh(script: string, fields?: Partial<TaskContext>): Promise<TaskHandle> {
  const handle = await driver.start(contextFor(script, fields));
  handles.push(handle);
  return handle;
}

const output = () => readFileSync(join(dir, "alloc/logs/t.stdout.0"), "utf8");

describe("exec", () => {
  test("a command that is stopped as it starts gets its kill signal", async () => {
    for (let attempt = 0; attempt < 5; attempt++) {
      const handle = await sh("exec sleep 300", { attempt });
      await handle.stop("SIGTERM", 20_000);
      expect(await handle.exited).toMatchObject({ signal: 15 });
    }
  });

  test("a task sees its own directories and the host's programs, but no host files or processes", async () => {
    const look = "id -un; ls /; ls /proc | grep -c '^[0-9]'; echo x >/local/f; touch /usr/no 2>/dev/null || exit 7";
    expect(await (await sh(look)).exited).toMatchObject({ exitCode: 7, signal: 0 });
    const [user, ...rest] = output().trim().split("\n");
    expect([user, rest.includes("home"), rest.includes("secrets")]).toEqual(["nobody", false, true]);
    expect(Number(rest.at(-1))).toBeLessThan(8);
    expect(readFileSync(join(dir, "t/local/f"), "utf8")).toBe("x\n");
  });

  test("a task's environment does not reach the programs that set up its chroot as root", async () => {
    // The library does not exist, so every program that starts with this LD_PRELOAD prints one warning.
    const env = { PATH: "/usr/bin:/bin", "a.b": "it's", LD_PRELOAD: "/local/none.so" };
    const handle = await driver.start(contextFor("", { env, config: { command: "env" } }));
    handles.push(handle);
    expect(await handle.exited).toMatchObject({ exitCode: 0 });
    expect(output().trim().split("\n")).toEqual(expect.arrayContaining(["a.b=it's", "LD_PRELOAD=/local/none.so"]));
    const warnings = readFileSync(join(dir, "alloc/logs/t.stderr.0"), "utf8").trim().split("\n");
    // One warning from the command, and one from the env(1) that starts it.
    expect(warnings).toHaveLength(2);
    await expect(sh("id", { user: "root" })).rejects.toThrow('user "root" is not allowed');
  });

  // The driver has checked the directories by the time `start` returns, and has mounted nothing yet.
  test.each([
    ["t/local", "was replaced while the task started"],
    ["t/tmp", "was replaced while the task started"],
    ["t/dev", "cannot mount /dev"],
  ])("a task does not run if %s is swapped for a link while it starts", async (name, reason) => {
    mkdirSync(join(dir, "host"));
    const starting = sh("touch /local/ran /tmp/ran");
    renameSync(join(dir, name), join(dir, "moved"));
    symlinkSync(name === "t/dev" ? "/host/usr" : join(dir, "host"), join(dir, name));
    expect(await (await starting).exited).toMatchObject({ exitCode: 1 });
    expect(readFileSync(join(dir, "alloc/logs/t.stderr.0"), "utf8")).toContain(reason);
    expect(readdirSync(join(dir, "host"))).toEqual([]);
  });

  test("a volume's destination is not created through a link into the host's /proc", async () => {
    for (const name of ["host", "volume"]) mkdirSync(join(dir, name));
    symlinkSync(`/proc/${process.pid}/root${dir}/host`, join(dir, "t/data"));
    const mounts = [{ hostPath: join(dir, "volume"), taskPath: "/data/db", readOnly: false, propagation: "private" }];
    const handle = await sh("", { mounts, config: { command: "true", pid_mode: "host" } });
    expect(await handle.exited).toMatchObject({ exitCode: 1 });
    expect(readdirSync(join(dir, "host"))).toEqual([]);
  });

  test("a task that exceeds its memory limit is reported as OOM killed", async () => {
    const handle = await sh("tail /dev/zero", { resources: { cpuMhz: 100, cores: [], memoryMb: 20, memoryMaxMb: 0 } });
    expect(await handle.exited).toMatchObject({ exitCode: 137, oomKilled: true, message: "OOM Killed" });
  });

  test("a task runs on its reserved cores", async () => {
    const resources = { cpuMhz: 2000, cores: [0], memoryMb: 64, memoryMaxMb: 0 };
    await (await sh("grep Cpus_allowed_list /proc/self/status", { resources })).exited;
    expect(output()).toBe("Cpus_allowed_list:\t0\n");
  });

  test("signals reach the task, and an exec command runs in the task's chroot", async () => {
    const script = "trap 'echo usr' USR1; trap 'echo term; exit 4' TERM; echo up; while :; do sleep 0.05; done";
    const handle = await sh(script);
    const until = (text: string) => eventually(() => expect(output()).toContain(text));
    await until("up");
    await handle.signal("SIGUSR1");
    await until("usr");
    const beside = driver.exec(contextFor(script), ["sh", "-c", "test -d /local && test ! -e /home"], false);
    expect(await beside.exited).toEqual({ exitCode: 0 });
    await handle.stop("SIGTERM", 60_000);
    expect(await handle.exited).toMatchObject({ exitCode: 4 });
  });
});
