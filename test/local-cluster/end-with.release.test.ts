// `cluster up -end-with PID`: whenever and however that process ends, nothing of the cluster is left.
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type ClusterStatus, readState, request } from "@steppe/cluster";
import { eventually, until } from "@steppe/runtime/internal";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { startCaller } from "../support/caller.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { runSteppe } from "../support/steppe.ts";

const SMALL = ["-regions", "us", "-nats-nodes", "0", "-http-port", "0"];
let dir: string;
let folder: string;

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "steppe-end-with-"));
  folder = join(dir, "cluster");
});

afterEach(async () => {
  vi.unstubAllEnvs();
  if (existsSync(folder)) await steppe("down");
  rmSync(dir, { recursive: true, force: true });
});

/** `MARK` lets `processes` find all descendants of the command. Tasks have the directory in other variables. */
function steppe(...args: readonly string[]) {
  return runSteppe(["cluster", ...args, "-dir", folder], { MARK: dir });
}

function processes(): string[] {
  const read = (pid: string, file: string): string => {
    try {
      return readFileSync(`/proc/${pid}/${file}`, "utf8");
    } catch {
      return "";
    }
  };
  const pids = readdirSync("/proc").filter((pid) => /^\d+$/.test(pid) && read(pid, "environ").includes(dir));
  return pids.map((pid) => read(pid, "cmdline").replaceAll("\0", " "));
}

async function upWithTask(...flags: readonly string[]): Promise<ClusterStatus & { controlUrl: string }> {
  const { code, output } = await steppe("up", "-json", ...SMALL, ...flags);
  expect(code, output).toBe(0);
  const status: ClusterStatus & { controlUrl: string } = JSON.parse(output);
  const Job = mockTaskJob("web", { driver: "raw_exec", config: { command: "/bin/sleep", args: ["601"] } });
  await request("PUT", `${status.regions[0]?.parts[0]?.http}/v1/jobs`, { Job });
  await until("the task runs", () => processes().includes("/bin/sleep 601 "));
  return status;
}

async function expectNothingLeft(): Promise<void> {
  await eventually(() => expect([processes(), existsSync(folder)]).toEqual([[], false]));
}

async function daemonPid(): Promise<number> {
  return await until("there is a daemon", () => readState(folder)?.holder?.pid);
}

test("a cluster ends with a process that is killed, also while its node is frozen", async () => {
  const caller = startCaller();
  const { controlUrl } = await upWithTask(...caller.flags);
  const frozen = await request("POST", `${controlUrl}/v1/operations?observe=false`, "freeze us/client-1");
  expect(frozen.status).toBe(200);

  await caller.kill();
  await expectNothingLeft();
});

test("a PID of no running process is refused before anything is created", async () => {
  const caller = startCaller();
  await caller.kill();

  for (const flags of [caller.flags, ["-end-with", "0"], ["-end-with", "1.5"]]) {
    expect(await steppe("up", ...SMALL, ...flags)).toMatchObject({
      code: 1,
      output: expect.stringContaining("-end-with must be the PID of a running process"),
    });
  }
  expect(existsSync(folder)).toBe(false);
});

test("a cluster with -network also ends with the watched process", async () => {
  const caller = startCaller();
  await upWithTask("-network", ...caller.flags);
  expect(processes().join()).toContain("hub-process");

  await caller.kill();
  await expectNothingLeft();
});

test("the start is cancelled if the watched process ends during it", async () => {
  const caller = startCaller();
  const up = steppe("up", ...SMALL, ...caller.flags);
  const record = () => JSON.parse(readFileSync(join(folder, "us/server-1/process.json"), "utf8"));
  // Paused, so that the cluster cannot become ready first.
  process.kill((await until("the server starts", record)).identity.pid, "SIGSTOP");
  await caller.kill();

  expect(await up).toMatchObject({ code: 1, output: expect.stringContaining("the start was cancelled") });
  await expectNothingLeft();
});

test("a replacement daemon keeps watching the process", async () => {
  const caller = startCaller();
  await upWithTask(...caller.flags);
  process.kill(await daemonPid(), "SIGKILL");
  expect((await steppe("status")).code).toBe(0);

  await caller.kill();
  await expectNothingLeft();
});

test("a cluster ends if its daemon is killed together with the process", async () => {
  const caller = startCaller();
  await upWithTask(...caller.flags);
  const daemon = await daemonPid();
  process.kill(daemon, "SIGSTOP");
  await caller.kill();
  process.kill(daemon, "SIGKILL");

  await expectNothingLeft();
});

test("a cluster ends if the process has deleted its directory first", async () => {
  // Root mounts a task's secrets directory, which then cannot be deleted.
  vi.stubEnv("STEPPE_SECRETS_TMPFS", "off");
  const caller = startCaller();
  await upWithTask(...caller.flags);
  rmSync(folder, { recursive: true, maxRetries: 5 });

  await caller.kill();
  await expectNothingLeft();
});

test("down -keep ends the watch, and up can tie the cluster to another process", async () => {
  const [first, second] = [startCaller(), startCaller()];
  await upWithTask(...first.flags);
  await steppe("down", "-keep");
  await first.kill();
  expect(await steppe("up", ...second.flags)).toMatchObject({ code: 0, output: expect.stringContaining("Resuming") });

  await second.kill();
  await expectNothingLeft();
});
