import type { Inspection } from "../../host/docker.ts";
import type { ProcessState } from "../../process.ts";

const EXIT_STATES: Readonly<Record<number, ProcessState>> = { 0: "stopped", 137: "killed", 143: "stopped" };

/** The state that the last operation intended, unless the engine contradicts it. */
export function stateOf(
  intended: ProcessState,
  { status, exitCode }: Pick<Inspection, "status" | "exitCode">,
): ProcessState {
  if (status === "running") return intended === "starting" ? "starting" : "running";
  if (status === "paused") return intended === "frozen" ? "frozen" : "paused";
  // A node whose agent is down can be frozen, too: its tasks are.
  const wasUp = intended === "starting" || intended === "running" || intended === "paused";
  return wasUp ? (EXIT_STATES[exitCode] ?? "failed") : intended;
}
