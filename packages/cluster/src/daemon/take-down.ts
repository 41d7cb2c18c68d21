// Erases a local cluster, whether or not its daemon still runs.
import { existsSync, readdirSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { tokenHeader } from "@steppe/api-client";
import { removeContainers, reportStopping } from "../backends/docker/project.ts";
import { type Daemon, NoCluster, readDaemon, responds } from "../folder/daemon-file.ts";
import { hasOtherFiles } from "../folder/legacy.ts";
import {
  claimFolder,
  FolderInUse,
  hasManifest,
  isInUse,
  leaveFolder,
  MANIFEST,
  type Manifest,
  readManifest,
  releaseFolder,
} from "../folder/manifest.ts";
import { type Identity, identify, isVerifiable, signalProcess, untilEnded } from "../host/identity.ts";
import { request } from "../http/request.ts";
import { endProcesses, killRecordedProcesses } from "../lifecycle/end-processes.ts";
import { KeptLogs, processLogs } from "../logs/kept-logs.ts";
import { type DaemonState, DamagedState, readState } from "./state-file.ts";

const DAEMON_GRACE_MS = 120_000;

/** Erases the cluster in the directory, whatever its state. Resolves with the names of the files that remain. */
export async function takeDown(folder: string, onProgress?: (line: string) => void): Promise<string[]> {
  return await reportStopping(folder, () => dismissAndErase(folder), onProgress);
}

async function dismissAndErase(given: string): Promise<string[]> {
  const state = intactState(given);
  const folder = state?.folder ?? given;
  const manifest = readManifest(folder);
  const daemon = readDaemon(folder);
  // A directory that is in use without a daemon belongs to a test, and is left alone.
  if (manifest === undefined || (daemon === undefined && !manifest.isHeld && isInUse(folder, manifest)))
    throw new NoCluster();
  if (daemon !== undefined && (await responds(daemon, state)))
    await dismissDaemon(folder, manifest, daemon, state?.token);
  const deadline = performance.now() + 2 * DAEMON_GRACE_MS;
  // Retry until this process can claim the directory, because a watchdog or another command may start a new daemon at
  // any moment.
  while (!(await ifUnused(folder, erase))) await endOwner(folder, deadline);
  return existsSync(folder) ? readdirSync(folder).filter((name) => name !== MANIFEST) : [];
}

/** Cleans up after a process that started a cluster through the library, and died without closing it. */
export async function reap(folder: string, logFolder: string | undefined): Promise<void> {
  if (!hasManifest(folder)) return;
  claimFolder(folder);
  new KeptLogs(logFolder ?? false).save(processLogs(folder));
  await erase(folder);
}

/**
 * Cleans up after a failed start, but keeps the data if the cluster was ever ready. Does nothing to a cluster that
 * another process has started meanwhile.
 */
export async function discardFailedStart(folder: string): Promise<void> {
  leaveFolder(folder);
  const state = readState(folder);
  if (state?.holder === undefined) await ifUnused(folder, state === undefined ? erase : killRecordedProcesses);
}

/**
 * Ends the cluster's processes and tasks, and removes its containers. Throws if a container remains. The caller must
 * own the directory, through `claimFolder`.
 */
export async function endEverything(folder: string): Promise<void> {
  await killRecordedProcesses(folder);
  endProcesses(folder);
  await removeContainers(folder);
}

async function erase(folder: string): Promise<void> {
  await endEverything(folder);
  releaseFolder(folder);
}

/** Runs the action as the directory's exclusive owner. Resolves with false if another process owns the directory. */
async function ifUnused(folder: string, action: (folder: string) => Promise<void>): Promise<boolean> {
  if (readManifest(folder) === undefined) return true;
  try {
    claimFolder(folder, { forChild: true });
  } catch (error) {
    if (error instanceof FolderInUse) return false;
    throw error;
  }
  await action(folder).finally(() => leaveFolder(folder));
  return true;
}

async function dismissDaemon(
  folder: string,
  { entries }: Manifest,
  daemon: Daemon,
  token: string | undefined,
): Promise<void> {
  // The daemon of a release that kept no manifest deletes the whole directory.
  if (!hasManifest(folder) && hasOtherFiles(folder, entries)) {
    throw new Error(
      `this cluster was started by an older release, which would delete all of ${folder}: move your files out first`,
    );
  }
  const identity = identify(daemon.pid);
  // Ignore errors: a concurrent `down` may already have stopped the daemon.
  await request("POST", `${daemon.url}/v1/down`, undefined, { headers: tokenHeader(token) }).catch(() => undefined);
  await untilEnded(identity, DAEMON_GRACE_MS);
}

/**
 * Terminates the process that owns the directory, if it is a starting or unresponsive daemon. If it is a `steppe
 * cluster` command, only waits briefly.
 */
async function endOwner(folder: string, deadline: number): Promise<void> {
  const { owner: pid, ownerStart: start = "", isHeld, forChild } = readManifest(folder) ?? {};
  if (pid === undefined) return;
  if (!isHeld || performance.now() > deadline)
    throw new Error(`${folder} is in use by process ${pid}: stop that process first`);
  const daemon = intactState(folder)?.holder;
  const owner = daemon?.pid === pid && daemon.start === start ? daemon : { pid, start };
  if (!forChild && isVerifiable(owner)) await terminate(owner);
  await sleep(50);
}

/** Sends SIGTERM, on which the daemon stops its cluster and keeps the data. Sends SIGKILL after the grace period. */
export async function terminate(daemon: Identity): Promise<void> {
  signalProcess(daemon, "SIGTERM");
  signalProcess(daemon, "SIGCONT");
  if (await untilEnded(daemon, DAEMON_GRACE_MS)) return;
  signalProcess(daemon, "SIGKILL");
  await untilEnded(daemon, DAEMON_GRACE_MS);
}

function intactState(folder: string): DaemonState | undefined {
  try {
    return readState(folder);
  } catch (error) {
    if (error instanceof DamagedState) return undefined;
    throw error;
  }
}
