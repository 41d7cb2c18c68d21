// `close()` cannot know whether the test has failed, so the logs of every cluster are kept for a while. CI uploads
// them, so their secrets are masked.
import { randomBytes } from "node:crypto";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { cacheFolder } from "@steppe/runtime/user-folders";
import { readManifest } from "../folder/manifest.ts";
import type { ClusterProcess } from "../process.ts";
import { redactBytes, type Secrets } from "./redact.ts";
import { secretsOfVariables } from "./secret-values.ts";
import { saveTaskLogs } from "./task-logs.ts";

export type ProcessLog = Pick<ClusterProcess, "id" | "logFile">;

const CLUSTERS_KEPT = 20;
/** Logs younger than this are never pruned, so that a suite with many clusters keeps the logs of its first failure. */
const ALWAYS_KEPT_MS = 3_600_000;
const NAME = /^\d{4}-\d\d-\d\dT[\d-]+Z-[0-9a-f]{6}$/;

export class KeptLogs {
  /** The directory for the logs, created on the first save. Undefined if logs are not kept. */
  readonly folder: string | undefined;
  #secrets: Secrets = secretsOfVariables(process.env);

  constructor(parent: string | false = defaultParent()) {
    const name = `${new Date().toISOString().replace(/[:.]/g, "-")}-${randomBytes(3).toString("hex")}`;
    this.folder = parent === false ? undefined : resolve(parent, name);
  }

  /** Masks these too, in the logs that are saved from now on. */
  hide(secrets: Secrets): void {
    this.#secrets = [...new Set([...this.#secrets, ...secrets])];
  }

  /** Synchronous, for exit handlers. Never throws, so that the cleanup after it runs. */
  save(processes: readonly ProcessLog[]): void {
    const logs = processes.filter(({ logFile }) => existsSync(logFile));
    if (this.folder === undefined || logs.length === 0) return;
    try {
      for (const { id, logFile } of logs) this.#copy(logFile, join(this.folder, `${id.replace("/", "-")}.log`));
      announce(this.folder);
      prune(defaultParent());
    } catch (error) {
      process.emitWarning(`The cluster's logs could not be saved: ${(error as Error).message}`);
    }
  }

  /** Keeps the output of the node agents' tasks. Never rejects. */
  async saveTasks(processes: readonly ClusterProcess[]): Promise<void> {
    for (const { name, role, allocDir } of processes)
      if (role === "client" && allocDir !== undefined) await this.keep(name, (it) => saveTaskLogs(allocDir, it));
  }

  /** Keeps the files that `write` puts into a private directory, under `name`. Never rejects. */
  async keep(name: string, write: (directory: string) => Promise<unknown>): Promise<void> {
    if (this.folder === undefined) return;
    const warn = ({ message }: Error): void =>
      process.emitWarning(`The logs of ${name} could not be saved: ${message}`);
    try {
      const staging = mkdtempSync(join(tmpdir(), "steppe-logs-"));
      await write(staging).catch(warn);
      try {
        for (const file of readdirSync(staging, { recursive: true, encoding: "utf8" }))
          if (statSync(join(staging, file)).isFile()) this.#copy(join(staging, file), join(this.folder, name, file));
      } finally {
        rmSync(staging, { recursive: true, force: true });
      }
    } catch (error) {
      warn(error as Error);
    }
  }

  #copy(from: string, to: string): void {
    mkdirSync(dirname(to), { recursive: true, mode: 0o700 });
    writeFileSync(to, redactBytes(readFileSync(from), this.#secrets), { mode: 0o600 });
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
