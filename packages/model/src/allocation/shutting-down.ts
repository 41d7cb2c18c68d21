import type { TaskState } from "@steppe/proto";

const SHUTDOWN_EVENTS = ["Restart Signaled", "Waiting for Shutdown Delay"];

/** Whether a task that still runs is on its way to a restart or a stop, and so must get no more traffic. */
export function isShuttingDown(state: TaskState | undefined): boolean {
  const last = state?.Events.findLast(({ Type }) => Type === "Started" || SHUTDOWN_EVENTS.includes(Type));
  return last !== undefined && last.Type !== "Started";
}
