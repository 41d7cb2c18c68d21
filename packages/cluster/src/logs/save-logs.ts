import { existsSync } from "node:fs";
import { copyFile, cp, mkdir } from "node:fs/promises";
import { join } from "node:path";
import { reserveEntry } from "../folder/manifest.ts";
import { type ClusterProcess, onEach } from "../process.ts";
import { saveTaskLogs } from "./task-logs.ts";

/** The cluster's subdirectory for the task logs of wiped disks. The dot avoids a clash with a region's name. */
const WIPED = "wiped.logs";

/** Copies each log into `target`, as `eu/server-1.log`, and the output of a node's tasks under `eu/client-1/`. */
export async function saveLogs(
  { processes, folder }: { readonly processes: readonly ClusterProcess[]; readonly folder: string },
  target: string,
): Promise<void> {
  for (const { id, region, logFile } of processes) {
    await mkdir(join(target, region), { recursive: true, mode: 0o700 });
    if (existsSync(logFile)) await copyFile(logFile, join(target, `${id}.log`));
  }
  if (existsSync(join(folder, WIPED))) await cp(join(folder, WIPED), target, { recursive: true });
  await saveOutput(processes, target);
}

/** Saves the task logs before a wipe. An unreadable log only causes a warning. */
export async function keepTaskLogs(folder: string, processes: readonly ClusterProcess[]): Promise<void> {
  await saveOutput(processes, reserveEntry(folder, WIPED)).catch((error: Error) => process.emitWarning(error));
}

function saveOutput(processes: readonly ClusterProcess[], target: string): Promise<void> {
  return onEach(processes, async ({ id, role, allocDir }) => {
    if (role === "client" && allocDir !== undefined) await saveTaskLogs(allocDir, join(target, id));
  });
}
