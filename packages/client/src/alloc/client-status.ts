// Derives an allocation's client status from its task states. Pure.
import type { TaskState } from "@steppe/proto";

export type ClientStatus = "pending" | "running" | "complete" | "failed";

export interface StatusAndReason {
  readonly status: ClientStatus;
  readonly description: string;
}

/** The precedence is failed, running, pending, complete. */
export function clientStatus(states: readonly TaskState[]): StatusAndReason {
  const has = (test: (state: TaskState) => boolean) => states.some(test);
  if (has((task) => task.State === "dead" && task.Failed)) return { status: "failed", description: "Failed tasks" };
  if (has((task) => task.State === "running")) return { status: "running", description: "Tasks are running" };
  if (has((task) => task.State === "pending")) return { status: "pending", description: "No tasks have started" };
  return { status: "complete", description: "All tasks have completed" };
}

/** Whether any task has an event. If not, the allocation is still waiting for the allocation that it replaces. */
export function hasBegun(states: readonly TaskState[]): boolean {
  return states.some(({ Events }) => Events.length > 0);
}

export function isTerminal(status: string): boolean {
  return status === "complete" || status === "failed" || status === "lost";
}
