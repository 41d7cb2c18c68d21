// Simulates one allocation's lifecycle in virtual time, using the node agent's own rules. Pure.
import { parseDuration } from "@steppe/model";
import { type Task, type TaskGroup, TaskState } from "@steppe/proto";
import { decideHealth, type HealthRules, isLasting } from "../alloc/health.ts";
import { nextStep } from "../alloc/lifecycle.ts";
import { decideRestart, restartRules } from "../task/restart.ts";

/** A span in which no task starts or ends. The last one lasts for ever. */
export interface Phase {
  readonly fromMs: number;
  readonly untilMs: number;
  readonly states: ReadonlyMap<string, TaskState>;
}

interface PlayedTask {
  readonly task: Task;
  state: TaskState;
  released: boolean;
  endsMs: number;
}

const NEVER = Number.POSITIVE_INFINITY;

/** Never returns 0, because a `StartedAt` of 0 means that a task has not started. */
const wallNs = (ms: number): number => 1 + ms * 1e6;

/** Tasks follow `run_for` and `exit_code` whatever their driver, and are not restarted. */
export function playThrough(jobType: string, group: TaskGroup): Phase[] {
  const state = TaskState.create({ State: "pending" });
  const tasks = group.Tasks.map((task): PlayedTask => ({ task, state, released: false, endsMs: NEVER }));
  const phases: Phase[] = [];
  for (let fromMs = 0; fromMs !== NEVER; ) {
    for (const it of tasks) if (it.endsMs === fromMs) end(it, exitFails(jobType, it.task));
    advanceLifecycle(tasks, fromMs);
    const untilMs = Math.min(...tasks.map(({ endsMs }) => endsMs));
    phases.push({ fromMs, untilMs, states: new Map(tasks.map((it) => [it.task.Name, it.state])) });
    fromMs = untilMs;
  }
  return phases;
}

/** The verdict that the agent would reach if all checks passed. */
export function becomesHealthy(rules: HealthRules, group: TaskGroup, phases: readonly Phase[]): boolean {
  for (const { fromMs, untilMs, states } of phases) {
    for (let ms = fromMs; ms < untilMs; ) {
      const health = decideHealth(rules, group, states, [], 0, { monotonicMs: ms, wallNs: wallNs(ms) });
      if (health.kind !== "wait") return health.kind === "healthy";
      ms += Math.ceil(health.ms);
    }
  }
  return false;
}

function advanceLifecycle(tasks: readonly PlayedTask[], nowMs: number): void {
  for (let step = nextStep(tasks); step.kill !== undefined || step.release.length > 0; step = nextStep(tasks)) {
    for (const it of tasks) {
      if (step.kill?.names.includes(it.task.Name)) end(it, false);
      if (!step.release.includes(it.task.Name)) continue;
      it.state = { ...it.state, State: "running", StartedAt: wallNs(nowMs) };
      it.released = true;
      it.endsMs = nowMs + runForMs(it.task);
    }
  }
}

function end(it: PlayedTask, Failed: boolean): void {
  it.state = { ...it.state, State: "dead", Failed };
  it.released = true;
  it.endsMs = NEVER;
}

/** Without `run_for`, a hook ends at once and any other task runs until it is stopped. */
function runForMs({ Config, Lifecycle }: Task): number {
  const ns = typeof Config?.run_for === "string" ? parseDuration(Config.run_for) : undefined;
  if (ns !== undefined) return Math.max(0, ns / 1e6);
  return isLasting(Lifecycle) ? NEVER : 0;
}

function exitFails(jobType: string, { Config, Lifecycle }: Task): boolean {
  const rules = { ...restartRules(jobType, undefined, undefined, Lifecycle), attempts: 0 };
  const exit = { kind: "exit", successful: Number(Config?.exit_code ?? 0) === 0 } as const;
  return decideRestart(rules, { count: 0, intervalStartNs: 0 }, exit, 0, 0).decision.kind === "fail";
}
