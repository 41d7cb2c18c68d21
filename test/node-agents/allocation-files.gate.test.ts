// What becomes of an allocation's files under a real agent that runs as root.
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Cluster } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { removeTree, unmountSecrets } from "@steppe/runtime/remove-tree";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { call, type Json, watchUntil } from "../support/api.ts";
import { HostFolder } from "../support/host-folder.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { startAgent } from "../support/steppe.ts";

const NO_RESTART = { RestartPolicy: { Attempts: 0, Mode: "fail" } };
const STICKY = {
  ...NO_RESTART,
  EphemeralDisk: { SizeMB: 20, Sticky: true },
  ReschedulePolicy: { Unlimited: true, Delay: 3600e9, DelayFunction: "constant" },
};
let dir: string;
let cluster: Cluster;

beforeAll(async () => {
  // With a space, which the mount table escapes.
  dir = mkdtempSync(join(tmpdir(), "steppe files-"));
  cluster = await Cluster.start({ regions: ["us"], natsNodes: 0, folder: join(dir, "cluster") });
});
afterAll(async () => {
  await cluster.close();
  await removeTree(dir);
});

const api = (path: string) => `${cluster.region("us").http}/v1/${path}`;
const allocDir = (id: string) => join(cluster.folder, "us/client-1/data/alloc", id);
const mountsOf = (id: string) =>
  readFileSync("/proc/self/mounts", "utf8")
    .split("\n")
    .filter((line) => line.includes(id));
const until = (check: () => unknown) => eventually(String(check), async () => check());
const output = async (id: string) =>
  (await call("GET", api(`client/fs/logs/${id}?task=task&type=stdout&plain=true`))).text;

function shellJob(id: string, script: string, parts: Parameters<typeof mockTaskJob>[1] = {}): Json {
  return mockTaskJob(id, { driver: "raw_exec", config: { command: "/bin/sh", args: ["-c", script] }, ...parts });
}

async function allocationOf(job: string, status: string, previous = "", url = api): Promise<string> {
  const find = (list: Json[]) => list.find(({ ID, ClientStatus }) => ClientStatus === status && ID !== previous);
  return find((await watchUntil(url(`job/${job}/allocations`), find)).body).ID;
}

async function run(Job: Json, status: string, url = api): Promise<string> {
  expect(await call("PUT", url("jobs"), { Job })).toMatchObject({ status: 200 });
  return allocationOf(Job.ID, status, "", url);
}

async function reschedule(job: string, previous: string): Promise<string> {
  await call("PUT", api(`job/${job}/evaluate`), { JobID: job, EvalOptions: { ForceReschedule: true } });
  return allocationOf(job, "failed", previous);
}

test("logs and sticky disks outlast restarts of server and agent; a job purged meanwhile is removed", async () => {
  const script = 'cd "$NOMAD_ALLOC_DIR/data"; echo run >>runs; cat runs; exit 1';
  const [done, purged, failed] = await Promise.all([
    run(shellJob("done", "echo hello", { type: "batch" }), "complete"),
    run(shellJob("purged", "true", { type: "batch" }), "complete"),
    run(shellJob("sticky", script, { group: STICKY }), "failed"),
  ]);
  await cluster.restart("us/server-1");
  await cluster.stop("us/client-1");
  await call("DELETE", api("job/purged?purge=true"));
  await cluster.restart("us/client-1");

  await until(() => expect(existsSync(allocDir(purged))).toBe(false));
  await until(async () => expect(await output(done)).toBe("hello\n"));
  expect(await output(await reschedule("sticky", failed))).toBe("run\nrun\n");
  await call("PUT", api("system/gc"));
  await until(() => expect(existsSync(allocDir(done))).toBe(false));
});

test("a user's directory linked or mounted in an allocation keeps its place, mode and files", async () => {
  const mine = join(dir, "mine");
  mkdirSync(mine, { mode: 0o700 });
  writeFileSync(join(mine, "file"), "mine");
  const job = shellJob("linked", `cd "$NOMAD_ALLOC_DIR" && rmdir data && ln -s "${mine}" data`, { group: STICKY });
  const [task] = job.TaskGroups[0].Tasks;
  job.TaskGroups[0].Tasks = [
    { ...task, Name: "first", Lifecycle: { Hook: "prestart" } },
    { ...task, Config: { command: "/bin/false" } },
  ];
  const id = await run(job, "failed");
  await reschedule("linked", id);
  const mountPoint = join(allocDir(id), "alloc/tmp");
  execFileSync("mount", ["--bind", mine, mountPoint]);
  onTestFinished(() => void execFileSync("umount", [mountPoint]));

  await call("GET", api(`client/allocation/${id}/gc`));
  expect(existsSync(join(allocDir(id), "task"))).toBe(false);
  expect([readFileSync(join(mine, "file"), "utf8"), statSync(mine).mode & 0o777]).toEqual(["mine", 0o700]);
});

test("a task that swaps a directory for a link gets nothing written, mounted or read through it", async () => {
  const host = new HostFolder(join(dir, "host"), ["task.stdout.0"]);
  const untouched = host.state();
  const cases: [driver: string, replaced: string, DestPath: string][] = [
    ["raw_exec", ".supervisor", "local/t"],
    ["raw_exec", "task", "local/t"],
    ["raw_exec", "alloc", "alloc/t"],
    ["raw_exec", "alloc/logs", "local/t"],
    ["mock_driver", "alloc/logs", "local/t"],
    ["exec", "task", "secrets/t"],
    ["exec", "task/secrets", "local/t"],
  ];
  const play = async ([driver, replaced, DestPath]: (typeof cases)[number], n: number) => {
    const swap = `cd ..; mkdir -p task; mv ${replaced} moved; ln -s "${host.path}" ${replaced}`;
    const group = { ...NO_RESTART, ReschedulePolicy: { Attempts: 0 } };
    const job = shellJob(`swap-${n}`, swap, { type: "batch", group });
    const [task] = job.TaskGroups[0].Tasks;
    const Config = driver === "mock_driver" ? { stdout_string: "x" } : { command: "/bin/echo" };
    job.TaskGroups[0].Tasks = [
      { ...task, Name: "first", Lifecycle: { Hook: "prestart" } },
      { ...task, Driver: driver, Config, Identity: { File: true }, Templates: [{ EmbeddedTmpl: "x", DestPath }] },
    ];
    const id = await run(job, replaced === ".supervisor" ? "complete" : "failed");
    expect(await output(id)).not.toContain("of the host");
    await until(async () => {
      await call("GET", api(`client/allocation/${id}/gc`));
      expect([allocDir(id), allocDir(`.supervisor/${id}`)].filter(existsSync)).toEqual([]);
    });
  };
  await Promise.all(cases.map(play));
  expect(host.state()).toEqual(untouched);
});

test("the secrets tmpfs survives an agent restart, is refilled after a reboot, and ends with the task", async () => {
  const artifacts = createServer((_, response) => response.end("fetched\n"));
  await new Promise<void>((listening) => artifacts.listen(0, "127.0.0.1", listening));
  onTestFinished(() => void artifacts.close());
  const GetterSource = `http://127.0.0.1:${(artifacts.address() as AddressInfo).port}/a`;
  const script = `cd "$NOMAD_SECRETS_DIR"; stat -f -c %T .; cat a t; ls *token; echo own >>own; cat own
    until rm "$NOMAD_TASK_DIR/exit" 2>/dev/null; do sleep 0.1; done`;
  const seen = "tmpfs\nfetched\nrendered\nnomad_token\nown\n";
  const drivers = ["raw_exec", "exec"];
  const ids = await Promise.all(
    drivers.map((driver) => {
      const job = shellJob(driver, script, { driver, group: { RestartPolicy: { Attempts: 5, Delay: 1e6 } } });
      const [task] = job.TaskGroups[0].Tasks;
      task.Resources.SecretsMB = 2;
      task.Identity = { File: true };
      task.Artifacts = [{ GetterSource, RelativeDest: "secrets" }];
      task.Templates = [{ EmbeddedTmpl: "rendered\n", DestPath: "secrets/t" }];
      return run(job, "running");
    }),
  );
  const expectOutput = async (text: string) => {
    for (const id of ids) await until(async () => expect(await output(id)).toBe(text));
    for (const id of ids) expect(mountsOf(id)).toEqual([expect.stringMatching(/noexec.*size=2048k/)]);
  };
  const endTasks = async () => {
    const files = ids.map((id) => join(allocDir(id), "task/local/exit"));
    for (const file of files) writeFileSync(file, "");
    await until(() => expect(files.filter(existsSync)).toEqual([]));
  };
  await expectOutput(seen);

  await cluster.restart("us/client-1");
  await endTasks();
  await expectOutput(`${seen}${seen}own\n`);

  await cluster.kill("us/client-1");
  await endTasks();
  await unmountSecrets(cluster.folder);
  await cluster.restart("us/client-1");
  await expectOutput(`${seen}${seen}own\n${seen}`);

  for (const job of drivers) await call("DELETE", api(`job/${job}`));
  await until(() => expect(ids.flatMap(mountsOf)).toEqual([]));
});

test("agent -dev and a closed cluster leave no mount of their running tasks", async () => {
  const dev = await startAgent("-dev", "-data-dir", join(dir, "dev"));
  onTestFinished(() => dev.process.stop());
  const job = shellJob("left", "exec sleep 300");
  const ids = await Promise.all([run(job, "running"), run(job, "running", (path) => `${dev.http}/v1/${path}`)]);
  expect(ids.flatMap(mountsOf)).toHaveLength(2);
  await Promise.all([dev.process.stop(), cluster.close()]);
  expect(ids.flatMap(mountsOf)).toEqual([]);
  expect(existsSync(cluster.folder)).toBe(false);
});
