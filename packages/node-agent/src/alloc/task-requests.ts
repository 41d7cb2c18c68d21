// Handles user requests for an allocation's tasks: restart, signal, exec, logs and resource usage.

import { type Clock, quote, SteppeError } from "@steppe/model";
import type { ExecProcess } from "../drivers/driver.ts";
import { regionNs } from "../region-time.ts";
import type { TaskRunner } from "../task/runner.ts";
import { type AllocationUsage, sumUsage, UsageMeter } from "./usage.ts";

export interface LogSource {
  readonly logsDir: string;
  readonly task: string;
  readonly stream: "stdout" | "stderr";
  /** Whether the task is dead, so that its log will not grow. */
  ended(): boolean;
}

export interface TaskRequestsDeps {
  readonly allocId: string;
  readonly jobId: string;
  readonly logsDir: string;
  readonly tasks: ReadonlyMap<string, TaskRunner>;
  /** The speed of one of the node's CPU cores. */
  readonly coreMhz: number;
  readonly clock: Clock;
  /** Restarts all tasks in lifecycle order, including those that have ended. */
  restartAll(): Promise<void>;
}

export class TaskRequests {
  readonly #deps: TaskRequestsDeps;
  readonly #usage: UsageMeter;

  constructor(deps: TaskRequestsDeps) {
    this.#deps = deps;
    this.#usage = new UsageMeter(deps.coreMhz);
  }

  /** Restarts the named task, or every running task if `task` is empty. `all` includes tasks that have ended. */
  async restart(task: string, all: boolean): Promise<void> {
    const runners = [...this.#deps.tasks.values()];
    if (runners.every(({ state }) => state.State === "dead")) throw new SteppeError("refused", "Task not running");
    if (task !== "" && all) throw new SteppeError("refused", "can't restart all tasks when task name is set");
    if (all) return this.#deps.restartAll();
    await Promise.all((task === "" ? this.#running() : [this.#task(task)]).map((runner) => runner.restart()));
  }

  /** Signals the named task, or every running task if `task` is empty. */
  async signal(signal: string, task: string): Promise<void> {
    const runners = task === "" ? this.#running() : [this.#task(task)];
    if (runners.length === 0) throw new SteppeError("refused", "Task not running");
    await Promise.all(runners.map((runner) => runner.signal(signal || "SIGKILL")));
  }

  exec(task: string, command: readonly string[], tty: boolean): { readonly process: ExecProcess } {
    if (command.length === 0) throw new SteppeError("invalid", "command is not present");
    return { process: this.#task(task).exec(command, tty) };
  }

  /** Runs the command of one of the task's `action` blocks. */
  runAction(task: string, name: string, job: string, tty: boolean): { readonly process: ExecProcess } {
    const { allocId, jobId } = this.#deps;
    if (job !== jobId) throw new SteppeError("refused", `allocation ${allocId} does not belong to job ${quote(job)}`);
    const { task: owner } = this.#task(task);
    const action = owner.Actions.find((it) => it.Name === name);
    if (action === undefined) {
      throw new SteppeError("refused", `action ${quote(name)} not found in task ${quote(task)}`);
    }
    return this.exec(task, [action.Command, ...action.Args], tty);
  }

  /** Throws if the task does not exist or has not started. */
  logSource(task: string, stream: "stdout" | "stderr"): LogSource {
    const { tasks, logsDir } = this.#deps;
    const runner = tasks.get(task);
    if (runner === undefined) throw new SteppeError("invalid", `unknown task name ${quote(task)}`);
    if (runner.state.StartedAt === 0) {
      throw new SteppeError("not-found", `task ${quote(task)} not started yet. No logs available`);
    }
    return { logsDir, task, stream, ended: () => runner.state.State === "dead" };
  }

  async stats(task: string): Promise<AllocationUsage> {
    const { tasks, clock } = this.#deps;
    const [nowNs, Timestamp] = [clock.wallNs(), regionNs(clock)];
    const wanted = task === "" ? [...tasks.keys()] : [task];
    if (task !== "") this.#task(task);
    const read = async (name: string) => ({
      ...this.#usage.read(name, await tasks.get(name)?.usage(), tasks.get(name)?.state.StartedAt ?? 0, nowNs),
      Timestamp,
    });
    const usages = await Promise.all(wanted.map(async (name) => [name, await read(name)] as const));
    return { ResourceUsage: sumUsage(usages.map(([, usage]) => usage)), Tasks: Object.fromEntries(usages), Timestamp };
  }

  /** The pending restart or template change of each task. Tasks without one are omitted. */
  async pending(signal: AbortSignal): Promise<{ readonly Tasks: Readonly<Record<string, string>> }> {
    const reasons = [...this.#deps.tasks].map(async ([name, runner]) => [name, await runner.pending(signal)]);
    return { Tasks: Object.fromEntries((await Promise.all(reasons)).filter(([, reason]) => reason !== undefined)) };
  }

  #running(): TaskRunner[] {
    return [...this.#deps.tasks.values()].filter((runner) => runner.state.State === "running");
  }

  #task(name: string): TaskRunner {
    const runner = this.#deps.tasks.get(name);
    if (runner === undefined) throw new SteppeError("refused", `Could not find task runner for task: ${name}`);
    return runner;
  }
}
