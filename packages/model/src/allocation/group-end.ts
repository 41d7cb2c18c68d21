// Whether the end of some tasks ends the rest of their group. Nodes act on it, and servers withdraw the group's services.
import type { Task, TaskState } from "@steppe/proto";

export type GroupEnd = { readonly kind: "sibling"; readonly task: string } | { readonly kind: "leader" | "main-dead" };

interface TaskAndState {
  readonly task: Task;
  readonly state: Pick<TaskState, "State" | "Failed"> | undefined;
}

/** The first match decides: the leader has ended, a task has failed, or only sidecars are left. Poststop tasks do not count. */
export function groupEnd(all: readonly TaskAndState[]): GroupEnd | undefined {
  const tasks = all.filter(({ task }) => task.Lifecycle?.Hook !== "poststop");
  const dead = tasks.filter(({ state }) => state?.State === "dead");
  if (dead.some(({ task, state }) => task.Leader && !state?.Failed)) return { kind: "leader" };
  const failed = dead.find(({ state }) => state?.Failed);
  if (failed !== undefined) return { kind: "sibling", task: failed.task.Name };
  const others = tasks.filter(({ task }) => !task.Lifecycle?.Sidecar);
  const hasBoth = others.some(({ task }) => !task.Lifecycle?.Hook) && others.length < tasks.length;
  return hasBoth && others.every(({ state }) => state?.State === "dead") ? { kind: "main-dead" } : undefined;
}
