// A cluster's claim on its directory, and the cleanup that is due however its process ends.
import { mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { removeTree, removeTreeSync } from "@steppe/runtime/remove-tree";
import {
  claimFolder,
  isDaemonized,
  leaveFolder,
  readManifest,
  releaseFolder,
  reserveEntry,
} from "../folder/manifest.ts";
import { steppeCommand } from "../host/command.ts";
import { startWatchdog } from "../host/watchdog.ts";
import { KeptLogs, processLogs } from "../logs/kept-logs.ts";
import type { ClusterOptions } from "../topology/options.ts";
import { endProcesses } from "./end-processes.ts";

/** Marks the data that a cluster of the library has kept. Its state is with the caller. */
const SUSPENDED = ".suspended";

export class ClusterHome {
  readonly folder: string;
  readonly logs: KeptLogs;
  /** A cluster in the background outlives its process. */
  readonly isDaemonized: boolean;
  readonly #options: ClusterOptions;
  #dismiss: (() => void) | undefined;

  constructor(options: ClusterOptions) {
    this.#options = options;
    // A task's API socket lies deep below it, and the path of a socket may have about 100 bytes.
    this.folder = resolve(options.folder ?? mkdtempSync(join(tmpdir(), "steppe-cluster-")));
    this.logs = new KeptLogs(options.logFolder);
    claimFolder(this.folder, { isNew: options.folder === undefined });
    this.isDaemonized = isDaemonized(this.folder);
  }

  /**
   * Erases the cluster if this process ends first. A watchdog does that afterwards; with `killAllSync`, which must be
   * synchronous, an exit handler does it at once.
   */
  async guard(killAllSync?: () => void): Promise<void> {
    if (this.isDaemonized) return;
    const onExit = (): void => {
      killAllSync?.();
      if (killAllSync === undefined) this.logs.save(processLogs(this.folder));
      else {
        this.#erase(true, removeTreeSync);
        dismiss();
      }
    };
    const logs = this.logs.folder === undefined ? [] : [resolve(this.logs.folder, "..")];
    const dismiss = startWatchdog([...(await steppeCommand()), "cluster", "reap", this.folder, ...logs]);
    process.once("exit", onExit);
    this.#dismiss = () => {
      dismiss();
      process.off("exit", onExit);
    };
  }

  /** Ends the tasks, and removes data and logs. It leaves the event loop to the other clusters of this process. */
  async erase(keepLogs: boolean): Promise<void> {
    // Only the synchronous form goes on if `umount` fails.
    await this.#erase(keepLogs, (path) => removeTree(path).catch(() => removeTreeSync(path)));
    this.#dismiss?.();
  }

  #erase(keepLogs: boolean, remove: (path: string) => unknown): unknown {
    if (keepLogs) this.logs.save(processLogs(this.folder));
    endProcesses(this.folder);
    return this.#options.folder === undefined ? remove(this.folder) : releaseFolder(this.folder);
  }

  /** Keeps the data. A daemon keeps its claim too, until it has recorded that the cluster is stopped. */
  leave(): void {
    this.#dismiss?.();
    if (this.isDaemonized) return;
    writeFileSync(reserveEntry(this.folder, SUSPENDED), "");
    leaveFolder(this.folder);
  }
}

/** A new cluster would erase the data that were kept. */
export function rejectSuspended(folder: string | undefined): void {
  if (folder === undefined || !readManifest(folder)?.entries.includes(SUSPENDED)) return;
  throw new Error(
    `${folder} contains a suspended cluster: restore it, or delete it with \`steppe cluster down -dir ${folder}\``,
  );
}
