// The background process that runs a cluster's proxies and control API. The cluster's processes outlive it.
//
// The daemon saves the processes, ports, PIDs and faults in `state.json` whenever they change. If it dies, a watchdog
// or the next command starts a new daemon, which takes over the processes and the faults, and keeps watching for the
// exit of the process named by `up -end-with`.
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { messageOf } from "@steppe/model/text";
import { STEPPE_VERSION } from "@steppe/model/version";
import { saveCodeCache } from "@steppe/runtime/code-cache";
import { ContainerCluster, type ContainerClusterState } from "../backends/docker/container-cluster.ts";
import { Cluster, type ClusterState } from "../backends/process/cluster.ts";
import type { BaseCluster } from "../base-cluster.ts";
import { DAEMON_FILE } from "../folder/daemon-file.ts";
import { leaveFolder, readManifest, reserveEntry } from "../folder/manifest.ts";
import { steppeCommand } from "../host/command.ts";
import { identify, onEnded, openFifo } from "../host/identity.ts";
import { startWatchdog } from "../host/watchdog.ts";
import type { ClusterOptions, RestoreOptions } from "../topology/options.ts";
import { type ControlServer, openControls } from "./control-server.ts";
import { Controls } from "./controls.ts";
import { type DaemonState, readState, runsOlderRelease, writeState } from "./state-file.ts";
import { discardFailedStart } from "./take-down.ts";

export type AnyCluster = Cluster | ContainerCluster;

/**
 * A message from a daemon to the command that started it. The command must acknowledge "ready" with any message, or the
 * daemon shuts the cluster down when the command disconnects.
 */
export interface DaemonMessage {
  readonly kind: "progress" | "warning" | "failed" | "ready";
  readonly text: string;
}

/** How to start a new cluster if the directory has no saved one. */
export interface Recipe {
  start(options: ClusterOptions): Promise<AnyCluster>;
  settings(cluster: BaseCluster): DaemonState["settings"];
  /** Rebuilds the cluster's original `config` option from its saved settings. */
  restoredConfig?(settings: DaemonState["settings"]): ClusterOptions["config"];
}

type Ending = "suspend" | "erase";

/**
 * Starts, resumes or adopts the cluster in the directory, and serves it until it is stopped or erased. The cluster is
 * erased when the process `endWithPid` ends.
 */
export async function runDaemon(folder: string, recipe: Recipe, endWithPid?: number): Promise<void> {
  const saved = readState(folder);
  const isAdopting = saved?.holder !== undefined;
  const given = endWithPid === undefined ? undefined : identify(endWithPid);
  const endsWith = isAdopting ? saved.endsWith : given;
  const ending = new AbortController();
  const end = (how: Ending): void => ending.abort(how);
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => end("suspend"));
  const watchCaller = (): void => endsWith && onEnded(endsWith, () => end("erase"));
  if (!isAdopting) {
    onAbandoned(() => end(saved === undefined ? "erase" : "suspend"));
    watchCaller();
  }
  process.on("warning", ({ name, message }) => name === "SteppeWarning" && report("warning", message));
  // Try the previous port first, because the agents' web UI is configured with it.
  const server = await openControls(saved?.controlsPort).catch(() => openControls());
  try {
    const options = {
      controls: server.url,
      signal: ending.signal,
      onProgress: (line: string) => void report("progress", line),
    };
    const cluster =
      saved === undefined
        ? await recipe.start({ ...options, folder })
        : await restore(saved, { ...options, config: recipe.restoredConfig?.(saved.settings) });
    // The cluster is erased when the process named by `up -end-with` exits. When taking over from a dead daemon, watch
    // that process only now: its exit would have cancelled the takeover, and left the cluster's processes running.
    if (isAdopting) watchCaller();
    if (isAdopting && !canContinue(saved, cluster)) end("suspend");
    const release = isAdopting ? saved.release : STEPPE_VERSION;
    await serve(cluster, { settings: saved?.settings ?? recipe.settings(cluster), release, endsWith }, server, ending);
  } catch (error) {
    const reason = messageOf(error);
    await report("failed", ending.signal.aborted ? "the start was cancelled" : reason);
    await discardFailedStart(folder);
    throw error;
  } finally {
    server.close();
  }
}

async function restore(saved: DaemonState, options: RestoreOptions): Promise<AnyCluster> {
  const adopt = saved.holder !== undefined;
  const cluster =
    saved.kind === "processes"
      ? await Cluster.restore(saved.folder, saved.cluster as ClusterState, { ...options, adopt })
      : await ContainerCluster.restore(saved.folder, saved.cluster as ContainerClusterState, { ...options, adopt });
  if (adopt && canContinue(saved, cluster)) await cluster.restoreFaults(saved.faults);
  return cluster;
}

/**
 * False if no process has survived, as after a reboot, or if the processes are of an older release. The new daemon then
 * stops the cluster, and leaves the restart to `cluster up`.
 */
function canContinue(saved: DaemonState, cluster: AnyCluster): boolean {
  return !runsOlderRelease(saved) && (hasLiveProcesses(cluster) || !saved.hadLiveParts);
}

async function serve(
  cluster: AnyCluster,
  { settings, release, endsWith }: Pick<DaemonState, "settings" | "release" | "endsWith">,
  server: ControlServer,
  ending: AbortController,
): Promise<void> {
  const { folder } = cluster;
  const { signal } = ending;
  const daemon = { ...identify(process.pid), fifo: openFifo(reserveEntry(folder, ".holder"))?.path };
  const state = (): DaemonState => ({
    folder,
    kind: cluster instanceof Cluster ? "processes" : "containers",
    settings,
    holder: daemon,
    release,
    endsWith,
    controlsPort: Number(new URL(server.url).port),
    token: cluster.token,
    hadLiveParts: hasLiveProcesses(cluster),
    faults: cluster.faults,
    cluster: cluster.state(),
  });
  const steppe = await steppeCommand();
  if (!signal.aborted) {
    writeFileSync(reserveEntry(folder, DAEMON_FILE), JSON.stringify({ pid: daemon.pid, url: server.url }), {
      mode: 0o600,
    });
    writeState(state());
    cluster.onChange(() => signal.aborted || readManifest(folder)?.owner !== process.pid || writeState(state()));
    server.serve(new Controls(cluster), () => ending.abort("erase" satisfies Ending), endsWith);
    // If this daemon dies, the watchdog runs `cluster status`, which like any cluster command starts a new daemon.
    const dismiss = startWatchdog([...steppe, "cluster", "status", "-dir", folder]);
    void report("ready").then(saveCodeCache);
    await new Promise((resolve) => signal.addEventListener("abort", resolve));
    dismiss();
  }
  server.close();
  const manifest = readManifest(folder);
  // The directory was deleted while the cluster ran, and another cluster has it now.
  if (manifest !== undefined && manifest.owner !== process.pid) return;
  if (signal.reason === "erase" || (manifest === undefined && cluster instanceof Cluster)) return await cluster.close();
  await cluster.suspend();
  rmSync(join(folder, DAEMON_FILE), { force: true });
  writeState({ ...state(), holder: undefined, endsWith: undefined, faults: [] });
  leaveFolder(folder);
}

function hasLiveProcesses({ processes }: BaseCluster): boolean {
  return processes.some(({ pid }) => pid !== undefined);
}

/** Calls `listener` if the command that started this daemon is interrupted or dies before acknowledging "ready". */
function onAbandoned(listener: () => void): void {
  if (process.connected === false) listener();
  process.once("disconnect", listener);
  process.once("message", () => process.off("disconnect", listener));
}

async function report(kind: DaemonMessage["kind"], text = ""): Promise<void> {
  if (process.connected) await new Promise((resolve) => process.send?.({ kind, text }, resolve));
}
