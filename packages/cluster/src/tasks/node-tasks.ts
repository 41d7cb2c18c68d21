// Controls the tasks of a node agent on this machine, using only its data directory, because the agent may be dead.
import { existsSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { readJson } from "../host/files.ts";
import { sendSignal } from "../host/process-table.ts";
import type { LiveTask } from "../process.ts";
import type { Running } from "../running.ts";
import { inThread } from "./in-thread.ts";
import { clearKernelState } from "./kernel-state.ts";
import { reclaimFiles } from "./reclaim-files.ts";
import { TaskContainers } from "./task-containers.ts";
import { killProcesses } from "./task-processes.ts";

/** The record that the docker driver writes before it creates its first container. */
interface EngineRecord {
  readonly label: string;
  /** The flags of `docker` that select the engine. */
  readonly flags: readonly string[];
}

/**
 * How long thawed tasks run before a singleton's watchdog, which kills them if their lease has expired, is thawed too.
 * On a real machine, a task may or may not run before the watchdog kills it. A test needs the worse case, in which the
 * task runs.
 */
const HEAD_START_MS = 500;

/** Callers must kill or pause the agent before its tasks, or the agent starts new tasks. */
export class NodeTasks {
  readonly #dataDir: string;
  readonly #allocDir: string;
  /**
   * The file that lists the suspended processes during a freeze. On a system without a readable process table, nothing
   * else shows that they are suspended.
   */
  readonly #frozenFile: string;

  constructor(dataDir: string) {
    this.#dataDir = resolve(dataDir);
    this.#allocDir = join(this.#dataDir, "alloc");
    this.#frozenFile = join(this.#dataDir, "tasks-frozen");
  }

  /** Omits the tasks of `mock_driver`, which exist only inside the agent. */
  async list(): Promise<LiveTask[]> {
    const containers = (await this.#containers()?.list()) ?? [];
    const frozen = readJson<{ targets: number[] }>(this.#frozenFile)?.targets ?? [];
    return [...(await inThread("listTasks", this.#allocDir, frozen)), ...containers];
  }

  /** Describes each task process that the operating system reports as running. */
  survivors(): Promise<string[]> {
    return inThread("describeActive", this.#allocDir);
  }

  async findRunning(): Promise<Running> {
    const containers = (await this.#containers()?.findRunning()) ?? [];
    let tasks = await inThread("findTargets", this.#allocDir);
    return {
      containers,
      tasks,
      finishStop: async () => {
        tasks = await inThread("finishFreeze", this.#allocDir, tasks);
      },
      killTasks: () => {
        for (const target of tasks) sendSignal(target, "SIGKILL");
        return inThread("waitForExit", this.#allocDir, tasks);
      },
    };
  }

  /** Removes the tasks' processes, containers, networks and mounts, as a power loss would. Files stay. */
  async kill(): Promise<void> {
    await inThread("killProcesses", this.#allocDir);
    this.#forgetFreeze();
    await this.#containers()?.kill();
    await inThread("clearKernelState", this.#allocDir);
  }

  async freeze(): Promise<void> {
    const targets = await inThread("freezeProcesses", this.#allocDir);
    if (targets.length > 0) writeFileSync(this.#frozenFile, JSON.stringify({ targets }));
    await this.#containers()?.freeze();
  }

  async thaw(): Promise<void> {
    if (await inThread("thawBeforeWatchdogs", this.#allocDir)) await sleep(HEAD_START_MS);
    await inThread("thawProcesses", this.#allocDir);
    this.#forgetFreeze();
    await this.#containers()?.thaw();
  }

  /** Kills the tasks, and makes their files removable. */
  async discard(): Promise<void> {
    await this.kill();
    const { flags } = this.#engine();
    if (flags !== undefined) await inThread("reclaimFiles", this.#allocDir, flags);
  }

  /** As `discard`, for exit handlers. */
  discardSync(): void {
    killProcesses(this.#allocDir);
    this.#forgetFreeze();
    try {
      this.#containers()?.killSync();
    } finally {
      clearKernelState(this.#allocDir);
    }
    const { flags } = this.#engine();
    if (flags !== undefined) reclaimFiles(this.#allocDir, flags);
  }

  #forgetFreeze(): void {
    if (existsSync(this.#frozenFile)) rmSync(this.#frozenFile);
  }

  #containers(): TaskContainers | undefined {
    const { label, flags } = this.#engine();
    return label === undefined ? undefined : new TaskContainers([label], flags);
  }

  #engine(): Partial<EngineRecord> {
    return readJson<EngineRecord>(join(this.#dataDir, "client", "docker-engine.json")) ?? {};
  }
}
