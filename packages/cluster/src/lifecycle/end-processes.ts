import { dirname, join } from "node:path";
import { readManifest } from "../folder/manifest.ts";
import { isSameFolder, readJson } from "../host/files.ts";
import { type Identity, signalProcess, untilEnded } from "../host/identity.ts";
import { readProcessTable, sendSignal } from "../host/process-table.ts";
import { processLogs } from "../logs/kept-logs.ts";
import { NodeTasks } from "../tasks/node-tasks.ts";

/** In each process's subdirectory: the identity of its last run. */
export const PID_FILE = "process.json";
/** The subdirectory of the process that runs the network. */
export const HUB_ENTRY = ".network/hub";
const KILL_TIMEOUT_MS = 30_000;
/** In the environment of every process of a cluster, with the cluster's directory. */
export const FOLDER_VARIABLE = "STEPPE_CLUSTER_FOLDER";

/**
 * Kills what is left of the cluster in that directory: processes whose daemon is gone, which are found only where there
 * is /proc, and tasks, which outlive their node agent so that it can be upgraded.
 */
export function endProcesses(folder: string): void {
  const isOfCluster = (variable: string): boolean => variable === `${FOLDER_VARIABLE}=${folder}`;
  const isOfTask = (variable: string): boolean => variable.startsWith(`NOMAD_ALLOC_DIR=${folder}/`);
  // Agents go first, or they would restart their tasks. Tasks stay alive until their children have been found.
  killWhere((environment) => environment.some(isOfCluster) && !environment.some(isOfTask));
  const manifest = readManifest(folder);
  for (const entry of manifest?.entries ?? []) {
    try {
      new NodeTasks(join(folder, entry, "data")).discardSync();
    } catch (error) {
      // An engine that is down must not keep the rest of the cluster alive.
      process.emitWarning(`could not remove the containers of ${entry}: ${(error as Error).message}`);
    }
  }
  // Beside a manifest's entries there may be the data of the user's own agent, or of another cluster.
  killWhere((environment) => environment.some(manifest === undefined ? isOfTask : isOfCluster));
}

function killWhere(matches: (environment: readonly string[]) => boolean): void {
  for (const { pid, environment } of readProcessTable()) if (matches(environment)) sendSignal(pid, "SIGKILL");
}

/** Kills the last process that was started in each subdirectory, with its tasks. This needs no saved state. */
export async function killRecordedProcesses(folder: string): Promise<void> {
  // A container has only a log file here, and no subdirectory.
  const folders = processLogs(folder)
    .map(({ logFile }) => dirname(logFile))
    .filter((it) => it !== folder);
  await Promise.all([...folders, join(folder, HUB_ENTRY)].map(killRecorded));
  await Promise.all(folders.map((it) => new NodeTasks(join(it, "data")).kill()));
}

async function killRecorded(folder: string): Promise<void> {
  const record = readJson<{ folder: string; identity: Identity }>(join(folder, PID_FILE));
  if (record?.identity === undefined || !isSameFolder(record.folder ?? "", folder)) return;
  signalProcess(record.identity, "SIGKILL");
  if (!(await untilEnded(record.identity, KILL_TIMEOUT_MS)))
    throw new Error(`process ${record.identity.pid} of ${folder} did not exit after SIGKILL`);
}
