import { join } from "node:path";
import { readManifest } from "./cluster-folder.ts";
import { NodeTasks } from "./tasks/node-tasks.ts";
import { readProcessTable, sendSignal } from "./tasks/process-table.ts";

/** Tells whose a process is, in its environment. */
export const FOLDER_VARIABLE = "STEPPE_CLUSTER_FOLDER";

/**
 * Kills what is left of the cluster in that folder: parts whose holder is gone, and tasks, which outlive their node agent so
 * that it can be upgraded. Parts are found only where there is /proc; tasks are found everywhere.
 */
export function endProcesses(folder: string): void {
  const isOfCluster = (variable: string): boolean => variable === `${FOLDER_VARIABLE}=${folder}`;
  const isOfTask = (variable: string): boolean => variable.startsWith(`NOMAD_ALLOC_DIR=${folder}/`);
  // Agents go first, or they would restart their tasks. Those must stay whole until their children are found.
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
