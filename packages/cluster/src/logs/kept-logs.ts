// `close()` cannot know whether the test has failed, so the logs of every cluster are kept for a while.
import { randomBytes } from "node:crypto";
import { copyFileSync, existsSync, mkdirSync, readdirSync, rmSync, statSync } from "node:fs";
import { join, resolve } from "node:path";
import { cacheFolder } from "@steppe/runtime/user-folders";
import { readManifest } from "../folder/manifest.ts";
import type { ClusterProcess } from "../process.ts";
import { saveTaskLogs } from "./task-logs.ts";

export type ProcessLog = Pick<ClusterProcess, "id" | "logFile">;

const CLUSTERS_KEPT = 20;
/** Logs younger than this are never pruned, so that a suite with many clusters keeps the logs of its first failure. */
const ALWAYS_KEPT_MS = 3_600_000;
const NAME = /^\d{4}-\d\d-\d\dT[\d-]+Z-[0-9a-f]{6}$/;

export class KeptLogs {
  /** The directory for the logs, created on the first save. Undefined if logs are not kept. */
  readonly folder: string | undefined;

  constructor(parent: string | false = defaultParent()) {
    const name = `${new Date().toISOString().replace(/[:.]/g, "-")}-${randomBytes(3).toString("hex")}`;
    this.folder = parent === false ? undefined : resolve(parent, name);
  }

  /** Synchronous, for exit handlers. Never throws, so that the cleanup after it runs. */
  save(processes: readonly ProcessLog[]): void {
    const logs = processes.filter(({ logFile }) => existsSync(logFile));
    if (this.folder === undefined || logs.length === 0) return;
    try {
      mkdirSync(this.folder, { recursive: true, mode: 0o700 });
      for (const { id, logFile } of logs) copyFileSync(logFile, join(this.folder, `${id.replace("/", "-")}.log`));
      announce(this.folder);
      prune(defaultParent());
    } catch (error) {
      process.emitWarning(`The cluster's logs could not be saved: ${(error as Error).message}`);
    }
  }

  /** Keeps the output of the node agents' tasks. Never rejects. */
  async saveTasks(processes: readonly ClusterProcess[]): Promise<void> {
    for (const { name, role, allocDir } of processes) {
      if (this.folder === undefined || role !== "client" || allocDir === undefined) continue;
      try {
        mkdirSync(this.folder, { recursive: true, mode: 0o700 });
        await saveTaskLogs(allocDir, join(this.folder, name));
      } catch (error) {
        process.emitWarning(`The task logs of ${name} could not be saved: ${(error as Error).message}`);
      }
    }
  }

  /** Appends the log directory to the error message of a failed start, and returns the error. */
  mention(error: unknown): unknown {
    if (error instanceof Error && this.folder !== undefined && existsSync(this.folder)) {
      Reflect.set(error, "message", `${error.message}\n${notice(this.folder)}`);
      unannounced.delete(this.folder);
    }
    return error;
  }
}

const unannounced = new Set<string>();

function announce(folder: string): void {
  unannounced.add(folder);
  // Vitest and Jest workers exit with 0 even if a test failed, so always print the log directory there.
  const isWorker = process.env.VITEST !== undefined || process.env.JEST_WORKER_ID !== undefined;
  if (isWorker || process.exitCode) announceAll();
  else if (!process.listeners("exit").includes(announceOnFailure)) process.on("exit", announceOnFailure);
}

function announceOnFailure(code: number): void {
  if (code !== 0 || process.exitCode) announceAll();
}

function announceAll(): void {
  for (const folder of unannounced) console.error(notice(folder));
  unannounced.clear();
}

function notice(folder: string): string {
  return `The cluster's logs are in ${folder}`;
}

function defaultParent(): string {
  return join(cacheFolder(), "logs");
}

function prune(parent: string): void {
  const names = existsSync(parent) ? readdirSync(parent).filter((name) => NAME.test(name)) : [];
  for (const name of names.sort().slice(0, -CLUSTERS_KEPT)) {
    const path = join(parent, name);
    const savedMs = statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0;
    if (savedMs < Date.now() - ALWAYS_KEPT_MS) rmSync(path, { recursive: true, force: true });
  }
}

/** The log files of the cluster in that directory, whether or not it runs. */
export function processLogs(folder: string): ProcessLog[] {
  return (readManifest(folder)?.entries ?? []).flatMap((entry) => {
    const [, region, name, extension] = /^(.+)[/-]((?:nats|server|worker|client)-\d+)(\.log)?$/.exec(entry) ?? [];
    if (region === undefined) return [];
    return { id: `${region}/${name}`, logFile: join(folder, entry, extension === undefined ? "log" : "") };
  });
}
