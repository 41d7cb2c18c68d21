// A node that runs one singleton task, which ignores SIGTERM, under an agent in a process of its own.
import { type ChildProcess, fork } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, readdirSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { wasStoppedByNode } from "@steppe/model";
import type { AllocationUpdate, Task } from "@steppe/proto";
import { processStart } from "@steppe/runtime/process-stat";
import { removeTree } from "@steppe/runtime/remove-tree";
import type { ClientConfig } from "../config.ts";
import { signalProcess } from "../drivers/process-table.ts";
import { readIfThere } from "../read-if-there.ts";
import { jobOf } from "./fixtures.ts";
import type { AgentSetup } from "./singleton-agent-process.ts";

/** A script for `/bin/sh -c`. It also starts a daemon that leaves the task's process group and process tree. */
export const STUBBORN_SCRIPT = `log=$NOMAD_TASK_DIR/log
trap 'echo TERM >>$log' TERM
(setsid sleep 600 >/dev/null 2>&1 &)
echo "started $STEPPE_EPOCH" >>$log
while :; do sleep 0.1; done`;

export class SingletonNode {
  readonly dir: string = mkdtempSync(join(tmpdir(), "steppe-fence-"));
  /** The last update that the agent sent. */
  update: AllocationUpdate | undefined;
  readonly #setup: AgentSetup;
  readonly allocId: string = randomUUID();
  #agent: ChildProcess | undefined;

  constructor(task: Partial<Task>, ttlMs: number, config: Partial<ClientConfig> = {}) {
    // TEST_NODE distinguishes this node's processes from those of other tests.
    const job = jobOf([{ KillSignal: "SIGTERM", KillTimeout: 600e9, Env: { TEST_NODE: this.dir }, ...task }]);
    const base = { servers: ["a"], dataDir: this.dir, hostEnv: { PATH: process.env.PATH ?? "" } };
    this.#setup = { config: { ...base, ...config }, job, allocId: this.allocId, ttlMs };
  }

  startAgent(): void {
    this.update = undefined;
    this.#agent = fork(new URL("./singleton-agent-process.ts", import.meta.url), {
      execArgv: ["--no-warnings"],
      serialization: "advanced",
    });
    this.#agent.on("message", (update) => {
      this.update = update as AllocationUpdate;
    });
    this.#agent.send(this.#setup);
  }

  send(order: "cut off" | "stop"): void {
    this.#agent?.send(order);
  }

  async signalAgent(signal: "SIGKILL" | "SIGSTOP" | "SIGCONT"): Promise<void> {
    if (this.#agent?.kill(signal) && signal === "SIGKILL") await once(this.#agent, "exit");
  }

  /** A line for each start and each SIGTERM. */
  get log(): string[] {
    return (readIfThere(join(this.dir, "alloc", this.allocId, "main/local/log")) ?? "").split("\n").filter(Boolean);
  }

  get isToBeReplaced(): boolean {
    const { ClientStatus = "", TaskStates: TaskForms = {} } = this.update ?? {};
    return wasStoppedByNode({ ClientStatus, TaskForms });
  }

  /** For a failure message: whether the agent has exited, and its last report. */
  describe(): string {
    const { ClientStatus, TaskStates = {} } = this.update ?? {};
    const events = Object.values(TaskStates).flatMap(({ Events }) => Events.map((it) => it.DisplayMessage));
    return JSON.stringify({ agentExit: this.#agent?.signalCode ?? this.#agent?.exitCode, ClientStatus, events });
  }

  taskProcesses(): number[] {
    return livePids().filter((pid) => procFile(pid, "environ").includes(`TEST_NODE=${this.dir}\0`));
  }

  watchdogs(): number[] {
    const dir = join(this.dir, "alloc/.supervisor", this.allocId);
    const isRecorded = (pid: number) => readIfThere(join(dir, `${pid}.mark`)) !== undefined;
    return livePids().filter((pid) => procFile(pid, "cmdline").includes("watchdog-process") && isRecorded(pid));
  }

  async remove(): Promise<void> {
    await this.signalAgent("SIGKILL");
    for (const pid of [...this.taskProcesses(), ...this.watchdogs()]) signalProcess(pid, "SIGKILL");
    await removeTree(this.dir);
  }
}

function livePids(): number[] {
  return readdirSync("/proc")
    .map(Number)
    .filter((pid) => pid > 0 && processStart(pid) !== undefined);
}

function procFile(pid: number, name: string): string {
  try {
    return readFileSync(`/proc/${pid}/${name}`, "utf8");
  } catch {
    return "";
  }
}
