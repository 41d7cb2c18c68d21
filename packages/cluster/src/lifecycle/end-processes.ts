import { dirname, join } from "node:path";
import { readManifest } from "../folder/manifest.ts";
import { isSameFolder, readJson } from "../host/files.ts";
import { type Identity, signalProcess, untilEnded } from "../host/identity.ts";
import { readProcessTable, sendSignal } from "../host/process-table.ts";
import { processLogs } from "../logs/kept-logs.ts";
import { NodeTasks } from "../tasks/node-tasks.ts";

/** The file in each process's subdirectory that identifies the OS process that was last started there. */
export const PID_FILE = "process.json";
/** The subdirectory of the hub. */
export const HUB_ENTRY = ".network/hub";
const KILL_TIMEOUT_MS = 30_000;
/** The environment variable that marks every process of a cluster. Its value is the cluster's directory. */
export const FOLDER_VARIABLE = "STEPPE_CLUSTER_FOLDER";

/**
 * Kills the leftovers of the cluster in `folder`: processes whose daemon is gone (finding them needs /proc), and tasks,
 * which outlive their node agent so that the agent can be upgraded.
 */
export function endProcesses(folder: string): void {
  const isOfCluster = (variable: string): boolean => variable === `${FOLDER_VARIABLE}=${folder}`;
  const isOfTask = (variable: string): boolean => variable.startsWith(`NOMAD_ALLOC_DIR=${folder}/`);
  // Kill agents first, or they would restart their tasks. Tasks must stay alive until their children are found.
  killWhere((environment) => environment.some(isOfCluster) && !environment.some(isOfTask));
  const manifest = readManifest(folder);
  for (const entry of manifest?.entries ?? []) {
    try {
      new NodeTasks(join(folder, entry, "data")).discardSync();
    } catch (error) {
      // An unavailable Docker engine must not prevent the rest of the cleanup.
      process.emitWarning(`could not remove the containers of ${entry}: ${(error as Error).message}`);
    }
  }
  // If a manifest lists what Steppe created in the directory, do not match tasks by path: the directory may also hold
  // the user's own agent or another cluster.
  killWhere((environment) => environment.some(manifest === undefined ? isOfTask : isOfCluster));
}

function killWhere(matches: (environment: readonly string[]) => boolean): void {
  for (const { pid, environment } of readProcessTable()) if (matches(environment)) sendSignal(pid, "SIGKILL");
}

/** Kills the last process that was started in each subdirectory, with its tasks. This needs no saved state. */
export async function killRecordedProcesses(folder: string): Promise<void> {
  // Skip containers, whose log files lie directly in `folder` rather than in a subdirectory.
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
