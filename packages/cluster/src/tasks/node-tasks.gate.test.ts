import { execFileSync, spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually } from "@steppe/runtime/internal";
import { expect, onTestFinished, test } from "vitest";
import { readWithTools } from "../host/process-table.ts";
import { NodeTasks } from "./node-tasks.ts";

/**
 * Spawns a process group leader that writes supervisor records in a new data directory, and runs the command `then`.
 */
async function leader(then = ":", records = "alloc/.supervisor/a1") {
  const dataDir = mkdtempSync(join(tmpdir(), "steppe tasks "));
  const cwd = join(dataDir, records);
  mkdirSync(cwd, { recursive: true });
  const script = `r=web.v2.0.exit.$$; mkfifo $r.fifo; exec 8<>$r.fifo 9>>$r.mark; ${then}; echo; exec cat`;
  const child = spawn("sh", ["-c", script], { cwd, detached: true });
  onTestFinished(() => {
    child.kill("SIGKILL");
    rmSync(dataDir, { recursive: true });
  });
  await once(child.stdout, "data");
  return { dataDir, child };
}

test("a kill spares a process that merely reuses a recorded PID, and another node's task", async () => {
  const [stranger, neighbour] = await Promise.all([leader("exec 8<&- 9>&-"), leader()]);
  const tasks = new NodeTasks(stranger.dataDir);
  expect(await tasks.list()).toEqual([]);

  await tasks.kill();

  for (const { child } of [stranger, neighbour]) {
    child.stdin.end();
    expect(await once(child, "exit")).toEqual([0, null]);
  }
});

test("supervisor records in the legacy location are ignored once the current location exists", async () => {
  const { dataDir } = await leader(":", "alloc/a1/.supervisor");
  expect(await new NodeTasks(dataDir).list()).toMatchObject([{ allocation: "a1", task: "web.v2" }]);
  mkdirSync(join(dataDir, "alloc/.supervisor/a1"), { recursive: true });
  expect(await new NodeTasks(dataDir).list()).toEqual([]);
});

test("a task counts as frozen only while the system shows it as stopped", async () => {
  const { dataDir, child } = await leader();
  const tasks = new NodeTasks(dataDir);
  await tasks.freeze();
  await eventually(async () => expect(await tasks.list()).toMatchObject([{ state: "frozen" }]));
  expect(await tasks.survivors()).toEqual([]);

  child.kill("SIGCONT");

  await eventually(async () => expect(await tasks.list()).toMatchObject([{ state: "running" }]));
  expect(await tasks.survivors()).toEqual([`the task web.v2 (PID ${child.pid})`]);
});

test("tasks are listed, frozen and killed without /proc, and their secrets are unmounted", async () => {
  const { dataDir, child } = await leader();
  const program = `import { NodeTasks } from ${JSON.stringify(join(import.meta.dirname, "node-tasks.ts"))};
    const tasks = new NodeTasks(${JSON.stringify(dataDir)});
    await tasks.freeze();
    console.log(JSON.stringify(await tasks.list()));
    await tasks.kill();`;
  // The final rmdir proves the unmount, because it fails on a mount point.
  const script = 'mkdir -p "$0" && mount -t tmpfs none "$0" && mount -t tmpfs none /proc && "$@" && rmdir "$0"';
  const hidden = ["--mount", "sh", "-c", script, join(dataDir, "alloc", randomUUID(), "web/secrets")];

  const output = execFileSync("unshare", [...hidden, process.execPath, "--input-type=module", "-e", program]);

  const instance = String(child.pid);
  expect(JSON.parse(String(output))).toEqual([{ allocation: "a1", task: "web.v2", instance, state: "frozen" }]);
  expect(await once(child, "exit")).toEqual([null, "SIGKILL"]);
});

test("a process whose working directory was deleted still kills tasks", async () => {
  const { dataDir, child } = await leader();
  const cwd = mkdtempSync(join(dataDir, "cwd-"));
  const program = `import { rmdirSync } from "node:fs";
    import { NodeTasks } from ${JSON.stringify(join(import.meta.dirname, "node-tasks.ts"))};
    rmdirSync(process.cwd());
    await new NodeTasks(${JSON.stringify(dataDir)}).kill();`;

  execFileSync(process.execPath, ["--input-type=module", "-e", program], { cwd, stdio: "pipe" });

  expect(await once(child, "exit")).toEqual([null, "SIGKILL"]);
});

test("ps and lsof report a process's parent, group and open mark file", async () => {
  const { dataDir, child } = await leader();
  expect(readWithTools().find(({ pid }) => pid === child.pid)).toMatchObject({
    parent: process.pid,
    group: child.pid,
    mark: join(dataDir, `alloc/.supervisor/a1/web.v2.0.exit.${child.pid}.mark`),
  });
});
