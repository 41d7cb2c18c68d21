// Starts, finds and stops the daemon of a background cluster, which outlives the command that started it.
import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, openSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { tokenHeader } from "@steppe/api-client";
import { reportStopping } from "../backends/docker/project.ts";
import { NoCluster, readDaemon, responds } from "../folder/daemon-file.ts";
import {
  claimFolder,
  FolderInUse,
  isInUse,
  leaveFolder,
  readManifest,
  reserveEntry,
  resetFolder,
} from "../folder/manifest.ts";
import { steppeCommand } from "../host/command.ts";
import { isRunning } from "../host/identity.ts";
import { type RequestOptions, request } from "../http/request.ts";
import { rejectSuspended } from "../lifecycle/cluster-home.ts";
import { killRecordedProcesses } from "../lifecycle/end-processes.ts";
import type { DaemonMessage } from "./daemon.ts";
import { type DaemonState, readState, runsOlderRelease } from "./state-file.ts";
import { discardFailedStart, endEverything, terminate } from "./take-down.ts";

export interface DaemonOptions {
  /** Cancels the start, and rolls it back. */
  readonly signal?: AbortSignal;
  readonly onMessage?: (message: DaemonMessage) => void;
}

const DAEMON_TIMEOUT_MS = 60_000;

/** Resolves with the URL of the control API of the cluster in that directory. Replaces a daemon that has died. */
export async function findControls(folder: string): Promise<string> {
  const url = await findDaemon(folder);
  if (!runsOlderRelease(stateOfDaemon(folder))) return url;
  throw new Error(
    `the cluster in ${folder} was created by a release before 0.5.0: restart it with \`steppe cluster down -keep\` and \`steppe cluster up\`, which keeps its data`,
  );
}

/** The first releases wrote no state, so their clusters can only be deleted. */
function stateOfDaemon(folder: string): DaemonState {
  const state = readState(folder);
  if (state !== undefined) return state;
  throw readDaemon(folder) === undefined ? new NoCluster() : cannotResume(folder);
}

function cannotResume(folder: string): Error {
  return new Error(
    `${folder} contains a cluster from an older release, which cannot be resumed: replace it with \`steppe cluster up -fresh\``,
  );
}

async function findDaemon(folder: string): Promise<string> {
  const deadline = performance.now() + DAEMON_TIMEOUT_MS;
  for (;;) {
    const [state, daemon] = [readState(folder), readDaemon(folder)];
    if (daemon !== undefined && (await responds(daemon, state))) return daemon.url;
    if (state?.holder === undefined) throw new NoCluster(isChanging(folder) ? "changing" : state && "stopped");
    if (performance.now() > deadline) {
      throw new Error(
        `the cluster's background process (PID ${state.holder.pid}) is not responding: kill it, and a new one will take over`,
      );
    }
    if (!isRunning(state.holder)) await replaceDaemon(state.folder);
    await sleep(50);
  }
}

/** Calls the control API of the cluster in that directory, with its token. Rejects with the API's error. */
export async function callControls<Body>(
  folder: string,
  method: string,
  path: string,
  { body, ...options }: Pick<RequestOptions, "timeoutMs"> & { readonly body?: object } = {},
): Promise<Body> {
  const url = await findControls(folder);
  const headers = tokenHeader(readState(folder)?.token);
  const response = await request<Body & { error: string }>(method, url + path, body, { ...options, headers });
  if (response.status !== 200) throw new Error(response.body.error);
  return response.body;
}

/** Starts a cluster with these flags of `up`, or resumes the one that was stopped. Resolves when it is ready. */
export async function startDaemon(folder: string, args: readonly string[], options: DaemonOptions = {}): Promise<void> {
  rejectSuspended(folder);
  claimFolder(folder, { forChild: true });
  const state = readState(folder);
  if (state === undefined && readDaemon(folder) !== undefined) {
    leaveFolder(folder);
    throw cannotResume(folder);
  }
  try {
    // An earlier start may have been killed halfway.
    if (state === undefined) await endEverything(folder).then(() => resetFolder(folder));
    else if (state.holder === undefined) await killRecordedProcesses(folder);
    if (!(await spawnDaemon(folder, args, options))) throw new Error("the start was cancelled");
  } catch (error) {
    await discardFailedStart(folder);
    throw error;
  }
}

/** Stops the cluster with its tasks, and keeps its data. */
export async function suspendCluster(folder: string, onProgress?: (line: string) => void): Promise<void> {
  try {
    await findDaemon(folder);
  } catch (error) {
    if (error instanceof NoCluster && error.reason === "stopped") return;
    throw error;
  }
  const { holder } = stateOfDaemon(folder);
  if (holder !== undefined) await reportStopping(folder, () => terminate(holder), onProgress);
  if (readState(folder)?.holder !== undefined) throw new Error(`the cluster did not stop: see ${folder}/log`);
}

/** Whether a running command or daemon has claimed the directory. */
function isChanging(folder: string): boolean {
  const manifest = readManifest(folder);
  return manifest?.isHeld === true && isInUse(folder, manifest);
}

async function replaceDaemon(folder: string): Promise<void> {
  try {
    claimFolder(folder, { forChild: true });
  } catch (error) {
    if (error instanceof FolderInUse) return;
    throw error;
  }
  try {
    // The cluster may have been stopped or erased just before this process claimed its directory.
    if (readState(folder)?.holder !== undefined) await spawnDaemon(folder, [], {});
  } finally {
    await discardFailedStart(folder);
  }
}

/** Resolves with true once the daemon serves the cluster, or with false if it exited cleanly or was cancelled. */
async function spawnDaemon(folder: string, args: readonly string[], options: DaemonOptions): Promise<boolean> {
  const [command = "", ...first] = await steppeCommand();
  if (options.signal?.aborted) return false;
  const log = openSync(reserveEntry(folder, "log"), "a", 0o600);
  const child = spawn(command, [...first, "cluster", "hold", "-dir", folder, ...args], {
    detached: true,
    stdio: ["ignore", log, log, "ipc"],
  });
  closeSync(log);
  const ready = untilReady(child, options);
  // A cancelled daemon is disconnected, so it cannot report what it is waiting for.
  const report = (text: string): void => options.onMessage?.({ kind: "progress", text });
  const onAbort = (): void => void reportStopping(folder, () => ready, report).catch(() => undefined);
  options.signal?.addEventListener("abort", onAbort);
  return await ready.finally(() => options.signal?.removeEventListener("abort", onAbort));
}

function untilReady(child: ChildProcess, { signal, onMessage }: DaemonOptions): Promise<boolean> {
  const disconnect = () => child.connected && child.disconnect();
  signal?.addEventListener("abort", disconnect);
  return new Promise((resolve, reject) => {
    let failure: string | undefined;
    child.on("message", (message: DaemonMessage) => {
      onMessage?.(message);
      if (message.kind === "failed") failure = message.text;
      if (message.kind !== "ready" || !child.connected) return;
      child.send("keep", () => {
        disconnect();
        child.unref();
        resolve(true);
      });
    });
    child.once("error", reject);
    child.once("exit", (code, killedBy) => {
      if (code === 0 || signal?.aborted) resolve(false);
      else
        reject(
          new Error(
            failure ?? `the cluster's background process exited during startup (${killedBy ?? `exit ${code}`})`,
          ),
        );
    });
  });
}
