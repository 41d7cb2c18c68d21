// Derives an allocation's client status from its task states. Pure.
import type { TaskState } from "@steppe/proto";
import { killWaves, type TaskStanding } from "./lifecycle.ts";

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

/**
 * A terminal status frees the allocation's ports and lets its replacement start, so a failed task does not count while
 * other tasks are being stopped. A singleton also waits for its poststop tasks, because the status releases its lease.
 */
export function allocationStatus(tasks: readonly TaskStanding[], isSingleton: boolean): StatusAndReason {
  const states = tasks.map(({ state }) => state);
  const alive = isSingleton || killWaves(tasks).length > 0 ? states.filter(({ State }) => State !== "dead") : [];
  return clientStatus(alive.length > 0 ? alive : states);
}

/** Whether any task has an event. If not, the allocation is still waiting for the allocation that it replaces. */
export function hasBegun(states: readonly TaskState[]): boolean {
  return states.some(({ Events }) => Events.length > 0);
}

export function isTerminal(status: string): boolean {
  return status === "complete" || status === "failed" || status === "lost";
}
