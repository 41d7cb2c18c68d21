// Decides from the states of a group's tasks which of them may start and which must be killed. Pure.
import { type GroupEnd, groupEnd } from "@steppe/model";
import type { Task, TaskState } from "@steppe/proto";

export interface TaskStanding {
  readonly task: Task;
  readonly state: TaskState;
  /** Whether the task has been allowed to start: it is starting, running, between restarts, or dead. */
  readonly released: boolean;
}

export interface LifecycleStep {
  /** The names of the tasks that may start now. */
  readonly release: readonly string[];
  /** The tasks to kill because other tasks have ended. */
  readonly kill?: { readonly names: readonly string[]; readonly cause: GroupEnd };
}

const hook = (standing: TaskStanding) => standing.task.Lifecycle?.Hook ?? "";
const isDead = (standing: TaskStanding) => standing.state.State === "dead";
const isSidecar = (standing: TaskStanding) => standing.task.Lifecycle?.Sidecar === true;
const isStarted = (standing: TaskStanding) => standing.state.StartedAt !== 0 && standing.state.State !== "pending";

/**
 * Prestart tasks start first. Main tasks start once those have succeeded or, if they are sidecars, started. Poststart
 * tasks start once every main task has started, and poststop tasks once every other task is dead.
 */
export function nextStep(tasks: readonly TaskStanding[]): LifecycleStep {
  const kill = decideKill(tasks);
  if (kill !== undefined) return { release: [], kill };
  const release = tasks.filter((task) => !task.released && mayStart(task, tasks)).map((task) => task.task.Name);
  return { release };
}

function mayStart(task: TaskStanding, all: readonly TaskStanding[]): boolean {
  const prestartDone = () =>
    all
      .filter((other) => hook(other) === "prestart")
      .every((other) => (isSidecar(other) ? isStarted(other) : succeeded(other)));
  switch (hook(task)) {
    case "prestart":
      return true;
    case "poststart":
      return prestartDone() && all.filter((other) => hook(other) === "").every(isStarted);
    case "poststop":
      return all.filter((other) => hook(other) !== "poststop").every(isDead);
    default:
      return prestartDone();
  }
}

function succeeded(task: TaskStanding): boolean {
  return isDead(task) && !task.state.Failed;
}

function decideKill(tasks: readonly TaskStanding[]): LifecycleStep["kill"] {
  const [names, cause] = [killWaves(tasks).flat(), groupEnd(tasks)];
  return cause === undefined || names.length === 0 ? undefined : { names, cause };
}

/** The order in which an allocation's tasks are killed, for any reason: each wave ends before the next begins. */
export function killWaves(tasks: readonly TaskStanding[]): readonly (readonly string[])[] {
  const alive = tasks.filter((task) => !isDead(task) && hook(task) !== "poststop");
  const wave = (test: (task: TaskStanding) => boolean) => alive.filter(test).map((task) => task.task.Name);
  return [
    wave((task) => task.task.Leader),
    wave((task) => !task.task.Leader && !isSidecar(task)),
    wave((task) => !task.task.Leader && isSidecar(task)),
  ].filter((names) => names.length > 0);
}
