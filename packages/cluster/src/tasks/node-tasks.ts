// Everything that a node agent on this machine runs, found from its data directory alone: the agent may be dead.
import { existsSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { readProcessStat } from "@steppe/runtime/process-stat";
import { readJson } from "../host/files.ts";
import { familyOf, readProcessTable } from "../host/process-table.ts";
import type { LiveTask } from "../process.ts";
import { clearKernelState } from "./kernel-state.ts";
import { liveGroups } from "./process-groups.ts";
import { reclaimFiles } from "./reclaim-files.ts";
import { TaskContainers } from "./task-containers.ts";
import { activeProcesses, freezeProcesses, killProcesses, thawProcesses } from "./task-processes.ts";

/** What the docker driver records before it creates its first container. */
interface EngineRecord {
  readonly label: string;
  /** The flags of `docker` that select the engine. */
  readonly flags: readonly string[];
}

/** Kill or pause the agent before its tasks, or it starts new ones. */
export class NodeTasks {
  readonly #dataDir: string;
  readonly #allocDir: string;
  /** Exists during a freeze. Without a process table nothing else shows that a process is stopped. */
  readonly #frozenFile: string;

  constructor(dataDir: string) {
    this.#dataDir = resolve(dataDir);
    this.#allocDir = join(this.#dataDir, "alloc");
    this.#frozenFile = join(this.#dataDir, "tasks-frozen");
  }

  /** Without the tasks of `mock_driver`, which exist only inside the agent. */
  async list(): Promise<LiveTask[]> {
    const containers = (await this.#containers()?.list()) ?? [];
    const frozen = readJson<{ targets: number[] }>(this.#frozenFile)?.targets ?? [];
    const table = frozen.length === 0 ? [] : readProcessTable();
    const runs = (id: number): boolean => {
      const family = familyOf(table, ({ group }) => group === id);
      return table.some(({ pid, isActive }) => isActive && family.includes(pid));
    };
    const processes = liveGroups(this.#allocDir).flatMap(({ id, allocation, task }): LiveTask[] => {
      const state = frozen.includes(-id) && !runs(id) ? "frozen" : "running";
      return task === undefined ? [] : [{ allocation, task, instance: String(id), state }];
    });
    return [...processes, ...containers];
  }

  /** The tasks' processes that the system shows as running, in words. */
  survivors(): string[] {
    const groups = liveGroups(this.#allocDir);
    return activeProcesses(this.#allocDir).map((pid) => {
      const task = groups.find(({ id }) => id === readProcessStat(pid)?.group)?.task;
      return `${task === undefined ? "a task" : `the task ${task}`} (PID ${pid})`;
    });
  }

  /** As a power loss: processes, containers, networks and mounts are gone, and files stay. */
  async kill(): Promise<void> {
    this.#killProcesses();
    await this.#containers()?.kill();
    clearKernelState(this.#allocDir);
  }

  async freeze(): Promise<void> {
    const targets = freezeProcesses(this.#allocDir);
    if (targets.length > 0) writeFileSync(this.#frozenFile, JSON.stringify({ targets }));
    await this.#containers()?.freeze();
  }

  async thaw(): Promise<void> {
    thawProcesses(this.#allocDir);
    rmSync(this.#frozenFile, { force: true });
    await this.#containers()?.thaw();
  }

  /** Kills the tasks, and makes their files removable. */
  async discard(): Promise<void> {
    await this.kill();
    this.#reclaimFiles();
  }

  /** As `discard`, for exit handlers. */
  discardSync(): void {
    this.#killProcesses();
    try {
      this.#containers()?.killSync();
    } finally {
      clearKernelState(this.#allocDir);
    }
    this.#reclaimFiles();
  }

  #killProcesses(): void {
    killProcesses(this.#allocDir);
    if (existsSync(this.#frozenFile)) rmSync(this.#frozenFile);
  }

  #reclaimFiles(): void {
    const { flags } = this.#engine();
    if (flags !== undefined) reclaimFiles(this.#allocDir, flags);
  }

  #containers(): TaskContainers | undefined {
    const { label, flags } = this.#engine();
    return label === undefined ? undefined : new TaskContainers([label], flags);
  }

  #engine(): Partial<EngineRecord> {
    return readJson<EngineRecord>(join(this.#dataDir, "client", "docker-engine.json")) ?? {};
  }
}
