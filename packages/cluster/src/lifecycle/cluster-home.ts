// Reserves a directory for one cluster, and runs the cleanup that is needed no matter how the owning process exits.

import { mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { shellQuote } from "@steppe/model/text";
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
import { secretsOfVariables } from "../logs/secret-values.ts";
import type { ClusterOptions } from "../topology/options.ts";
import { endProcesses } from "./end-processes.ts";

/**
 * The marker file of a cluster that was suspended through the library. The library's caller, not this directory, keeps
 * the saved state that `restore` needs.
 */
const SUSPENDED = ".suspended";

export class ClusterHome {
  readonly folder: string;
  readonly logs: KeptLogs;
  /** Whether a daemon runs the cluster. Such a cluster is not erased when this process exits. */
  readonly isDaemonized: boolean;
  readonly #options: ClusterOptions;
  #dismiss: (() => void) | undefined;

  constructor(options: ClusterOptions) {
    this.#options = options;
    // Keep the name short: tasks' API sockets lie deep below this directory, and their paths allow about 100 bytes.
    this.folder = resolve(options.folder ?? mkdtempSync(join(tmpdir(), "steppe-cluster-")));
    this.logs = new KeptLogs(options.logFolder);
    this.logs.hide(secretsOfVariables(options.env ?? {}));
    claimFolder(this.folder, { isNew: options.folder === undefined });
    this.isDaemonized = isDaemonized(this.folder);
  }

  /**
   * Arranges for the cluster to be erased if this process exits without closing it. A watchdog process erases it after
   * the exit. If `killAllSync` is given, which must be synchronous, an exit handler erases it during the exit.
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

  /** Kills the tasks, and removes data and logs. Asynchronous, so as not to block other clusters in this process. */
  async erase(keepLogs: boolean): Promise<void> {
    // Fall back to `removeTreeSync`, which, unlike `removeTree`, continues if `umount` fails.
    await this.#erase(keepLogs, (path) => removeTree(path).catch(() => removeTreeSync(path)));
    this.#dismiss?.();
  }

  #erase(keepLogs: boolean, remove: (path: string) => unknown): unknown {
    if (keepLogs) this.logs.save(processLogs(this.folder));
    endProcesses(this.folder);
    return this.#options.folder === undefined ? remove(this.folder) : releaseFolder(this.folder);
  }

  /**
   * Releases the directory, and keeps the data. A daemon keeps its claim on the directory until it has recorded the
   * cluster as stopped.
   */
  leave(): void {
    this.#dismiss?.();
    if (this.isDaemonized) return;
    writeFileSync(reserveEntry(this.folder, SUSPENDED), "");
    leaveFolder(this.folder);
  }
}

/** Throws if the directory holds a suspended cluster, whose data a new cluster would erase. */
export function rejectSuspended(folder: string | undefined): void {
  if (folder === undefined || !readManifest(folder)?.entries.includes(SUSPENDED)) return;
  throw new Error(`${folder} contains a suspended cluster: restore it, or delete it with \`${downCommand(folder)}\``);
}

/** The command that deletes the cluster in `folder`, to be pasted into a shell. */
export function downCommand(folder: string): string {
  return `steppe cluster down -dir ${/^[\w./-]+$/.test(folder) ? folder : shellQuote(folder)}`;
}
