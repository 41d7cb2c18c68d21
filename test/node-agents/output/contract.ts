// What every driver promises about a task's output, checked through a real agent.
import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import {
  type Dirent,
  existsSync,
  lstatSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { steppeCommand } from "@steppe/cluster/internal";
import { DEADLINE_MS, eventually } from "@steppe/runtime/internal";
import { removeTreeSync } from "@steppe/runtime/remove-tree";
import { afterAll, beforeAll, expect, test } from "vitest";
import { call, type Json, watchUntil } from "../../support/api.ts";
import { mockTaskJob } from "../../support/jobs.ts";
import { type Agent, startAgent } from "../../support/steppe.ts";

const MIB = 2 ** 20;
const CONFIG = `plugin "docker" {
  config {
    gc {
      dangling_containers { enabled = false }
    }
  }
}`;
/** Each task is given this as the file `noise`. It is not UTF-8, and has no final newline. */
const NOISE = createHash("shake256", { outputLength: 1.5 * MIB }).digest();
const PRELUDE = 'cd "$NOMAD_ALLOC_DIR/data"; await() { until [ -e $1 ]; do sleep 0.05; done; }; await start';

const bytes = (...parts: readonly (string | Buffer)[]) => Buffer.concat(parts.map((part) => Buffer.from(part)));
const seq = (count: number) => Array.from({ length: count }, (_, i) => `${i + 1}\n`).join("");
/** Keeps a failure's message short. */
const summary = (data: Buffer) => `${data.length} bytes, ${createHash("sha1").update(data).digest("hex")}`;

/** `drivers`: by name, the `config` that runs a shell script. Each test plays on all of them at once. */
export function outputContract(drivers: Readonly<Record<string, (script: string) => Json>>): void {
  let dir: string;
  let agent: Agent;
  let jobCount = 0;
  const start = async () => {
    agent = await startAgent("-dev", "-data-dir", join(dir, "data"), "-config", join(dir, "agent.hcl"));
  };

  beforeAll(async () => {
    dir = mkdtempSync(join(tmpdir(), "steppe-output-"));
    writeFileSync(join(dir, "agent.hcl"), CONFIG);
    await start();
  });
  afterAll(async () => {
    for (let n = 0; n < jobCount; n += 1) await call("DELETE", `${agent.http}/v1/job/output-${n}`);
    const isIdle = (list: Json[]) => list.every((it) => it.ClientStatus !== "running");
    await watchUntil(`${agent.http}/v1/allocations`, isIdle).finally(() => agent.process.stop(DEADLINE_MS));
    removeTreeSync(dir);
  });

  async function launch(driver: string, config: Json, filesMax: number, restarts: number) {
    const group = {
      RestartPolicy: { Attempts: restarts, Delay: 1e6, Mode: "fail" },
      ReschedulePolicy: { Attempts: 0, Unlimited: false },
    };
    const job: Json = mockTaskJob(`output-${jobCount++}`, { type: "batch", driver, config, group });
    job.TaskGroups[0].Tasks[0].LogConfig.MaxFiles = filesMax;
    expect(await call("PUT", `${agent.http}/v1/jobs`, { Job: job })).toMatchObject({ status: 200 });
    const reaches = (state: string) =>
      watchUntil(`${agent.http}/v1/job/${job.ID}/allocations`, ([it]) => it?.TaskStates?.task?.State === state);
    const id: string = (await reaches("running")).body[0].ID;
    const root = join(dir, "data/alloc", id);
    const logs = (query: string) => fetch(`${agent.http}/v1/client/fs/logs/${id}?task=task&plain=true&${query}`);
    const output = async (type = "stdout") => Buffer.from(await (await logs(`type=${type}`)).arrayBuffer());
    const give = (name: string, data: string | Buffer = "") => writeFileSync(join(root, "alloc/data", name), data);
    give("noise", NOISE);
    give("start");
    return {
      id,
      root,
      own: join(dir, "data/alloc/.supervisor", id),
      logs,
      give,
      ended: () => reaches("dead"),
      made: (name: string) => eventually(() => expect(existsSync(join(root, "alloc/data", name))).toBe(true)),
      has: async (expected: Buffer, type?: string) =>
        expect(summary(await output(type)), driver).toBe(summary(expected)),
      sizes: () =>
        readdirSync(join(root, "alloc/logs"))
          .filter((name) => name.includes("stdout"))
          .sort((a, b) => a.localeCompare(b, "en", { numeric: true }))
          .map((name) => statSync(join(root, "alloc/logs", name)).size),
    };
  }

  const run = (script: string, filesMax = 10, restarts = 0) =>
    Promise.all(
      Object.entries(drivers).map(([name, it]) => launch(name, it(`${PRELUDE}; ${script}`), filesMax, restarts)),
    );

  test("binary bytes, long lines, /dev/stdout and alternating streams arrive whole, over a task restart", async () => {
    const script = `echo one; echo two >/dev/stdout; echo err >/dev/stderr; printf '%0100000d\\n' 0 0
      for i in $(seq 5000); do echo $i; echo $i >&2; done; cat noise; kill -9 $$; exit 1`;
    const stdout = bytes("one\ntwo\n", `${"0".repeat(100_000)}\n`.repeat(2), seq(5000), NOISE);
    const tasks = await run(script, 10, 1);
    for (const task of tasks) {
      await task.ended();
      await task.has(bytes(stdout, stdout));
      await task.has(bytes(`err\n${seq(5000)}`.repeat(2)), "stderr");
      expect(task.sizes()).toEqual(fileSizes(bytes(stdout, stdout)));
    }
    const [command = "", ...first] = await steppeCommand();
    const args = [...first, "alloc", "logs", "-address", agent.http, "-stdout", tasks[0]?.id ?? ""];
    const printed = await promisify(execFile)(command, args, { encoding: "buffer", maxBuffer: 20 * MIB });
    expect(summary(printed.stdout)).toBe(summary(bytes(stdout, stdout)));
  });

  test("a follower gets an unfinished line at once, and the end of a file that rotation deletes", async () => {
    for (const task of await run("printf prompt; await go; cat noise", 1)) {
      const pieces: Buffer[] = [];
      for await (const piece of (await task.logs("type=stdout&follow=true")).body ?? []) {
        pieces.push(Buffer.from(piece));
        task.give("go");
      }
      expect(summary(bytes(...pieces))).toBe(summary(bytes("prompt", NOISE)));
      await task.has(bytes("prompt", NOISE).subarray(fileSizes(bytes("prompt", NOISE))[0]));
    }
  });

  test("while the agent is killed, nothing is lost and a burst stays within the limits", async () => {
    const [steady, bursts] = await Promise.all([
      run("cat noise; await away; seq 50000; cat noise; touch written; await back; printf end"),
      run("echo kept >&2; await away; for i in $(seq 10); do cat noise; done; touch written; await back", 2),
    ]);
    await agent.process.kill();
    try {
      for (const task of [...steady, ...bursts]) task.give("away");
      for (const task of [...steady, ...bursts]) await task.made("written");
      // The limit allows for the noise file, plus two log files or five segments of a container's spool.
      for (const { root, own } of bursts)
        await eventually(() => expect(treeBytes(root) + treeBytes(own)).toBeLessThan(7 * MIB));
    } finally {
      await start();
    }
    for (const task of steady) {
      task.give("back");
      await task.ended();
      await task.has(bytes(NOISE, seq(50_000), NOISE, "end"));
    }
    for (const task of bursts) {
      task.give("back");
      await task.ended();
      const kept = bytes(NOISE, NOISE).subarray(-sum(task.sizes()));
      expect(task.sizes()).toHaveLength(2);
      expect(task.sizes()).toEqual(fileSizes(kept));
      await task.has(kept);
      await task.has(bytes("kept\n"), "stderr");
    }
  });

  test("the log writers take under 2 MB, and the task and its output survive their death", async () => {
    for (const task of await run("echo one; await go; echo two; await end; echo three")) {
      await eventually(() => task.has(bytes("one\n")));
      const { own } = task;
      const writers = readdirSync(own, { recursive: true, encoding: "utf8" })
        .filter((path) => path.endsWith("/pid"))
        .map((path) => Number.parseInt(readFileSync(join(own, path), "utf8"), 10));
      expect(writers).toHaveLength(2);
      expect(sum(writers.map(memoryKb))).toBeLessThan(2000);
      for (const pid of writers) process.kill(-pid, "SIGKILL");
      task.give("go");
      await eventually(() => task.has(bytes("one\ntwo\n")));
      task.give("end");
      await task.ended();
      await task.has(bytes("one\ntwo\nthree\n"));
    }
  });
}

const sum = (numbers: readonly number[]) => numbers.reduce((a, b) => a + b, 0);

/** A file ends with the first newline in the last 32 KiB before the limit, or else at the limit. */
function fileSizes(output: Buffer): number[] {
  const fitting = output.subarray(0, MIB);
  const size = fitting.indexOf("\n", MIB - 32 * 1024) + 1 || fitting.length;
  return size === 0 ? [] : [size, ...fileSizes(output.subarray(size))];
}

function treeBytes(root: string): number {
  const sizeOf = (it: Dirent) =>
    it.isDirectory() ? treeBytes(join(root, it.name)) : lstatSync(join(root, it.name)).size;
  return sum(readdirSync(root, { withFileTypes: true }).map(sizeOf));
}

/** Proportional set size of a process and its descendants. */
function memoryKb(pid: number): number {
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").split(" ").filter(Boolean);
  const own = /^Pss:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/smaps_rollup`, "utf8"))?.[1];
  return Number(own) + sum(children.map(Number).map(memoryKb));
}
