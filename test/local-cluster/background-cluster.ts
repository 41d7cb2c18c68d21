// `steppe cluster` on a cluster in the background, and signals to its processes.
import { execFile } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type ClusterStatus, callControls, readState } from "@steppe/cluster";
import { identify, isRunning, steppeCommand } from "@steppe/cluster/internal";
import { DEADLINE_MS, until } from "@steppe/runtime/internal";
import { afterEach, beforeEach, expect } from "vitest";

const [COMMAND = "", ...FIRST] = await steppeCommand();
export const SMALL = ["-regions", "us", "-nats-nodes", "0", "-http-port", "0"];
export let dir: string;
export let folder: string;

/** Gives each test a new `dir`, with `folder` in it for the cluster. */
export function useFolders(): void {
  beforeEach(() => {
    dir = mkdtempSync(join(tmpdir(), "steppe-life-"));
    folder = join(dir, "cluster");
  });

  afterEach(async () => {
    if (existsSync(folder)) await steppe("down");
    rmSync(dir, { recursive: true, force: true });
  });
}

export function steppe(...args: readonly string[]) {
  const { promise, resolve } = Promise.withResolvers<{ code: number | null; stdout: string; stderr: string }>();
  const child = execFile(COMMAND, [...FIRST, "cluster", ...args, "-dir", folder], (_, stdout, stderr) => {
    resolve({ code: child.exitCode, stdout, stderr });
  });
  return Object.assign(promise, { child });
}

export async function json(...args: readonly string[]) {
  const { stdout, stderr } = await steppe(...args, "-json");
  expect(stderr).toBe("");
  const status: ClusterStatus & { token: string } = JSON.parse(stdout);
  const parts = status.regions.flatMap((region) => region.parts);
  return { ...status, parts, http: parts.find(({ role }) => role === "server")?.http ?? "" };
}

export async function apply(operation: object): Promise<void> {
  await callControls(folder, "POST", "/v1/operations?observe=false", { body: operation, timeoutMs: DEADLINE_MS });
}

export async function signalHolder(signal: NodeJS.Signals): Promise<void> {
  const holder = await until("there is a holder", () => readState(folder)?.holder);
  process.kill(holder.pid, signal);
  if (signal !== "SIGSTOP") await until("the holder ends", () => !isRunning(holder));
}

/** Waits until the file names a process that runs. */
export function processIn(file: string, pidOf: (text: string) => number = Number) {
  const find = () => [identify(pidOf(readFileSync(file, "utf8")))].find(isRunning);
  return until(`the process of ${file} runs`, find);
}

/** Pauses the server as it starts, so that the signal always comes before the cluster is ready. */
export async function interruptUp(signal: NodeJS.Signals): Promise<number | null> {
  const up = steppe("up", ...SMALL);
  const server = await processIn(join(folder, "us/server-1/process.json"), (text) => JSON.parse(text).identity.pid);
  process.kill(server.pid, "SIGSTOP");
  up.child.kill(signal);
  await until("the server ends", () => !isRunning(server));
  return (await up).code;
}
