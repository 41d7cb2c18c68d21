// Identifies and signals processes, guarding against PID reuse.
import { readFileSync } from "node:fs";
import { constants } from "node:os";
import { BOOT_ID, processStart, UNKNOWN_START } from "@steppe/runtime/process-stat";
import type { HandleState } from "./driver.ts";
import { hasLeaderExited } from "./group-record.ts";

/** The identity that `isRunning` and `isOurs` check. Unlike a bare PID, it is not reused. */
export function identityOf(pid: number): HandleState {
  return { pid, startTicks: processStart(pid) ?? "", bootId: BOOT_ID };
}

export function isRunning(state: HandleState): boolean {
  const start = processStart(Number(state.pid));
  if (state.bootId !== BOOT_ID || start === undefined) return false;
  if (start !== UNKNOWN_START && state.startTicks !== UNKNOWN_START) return start === state.startTicks;
  return state.record === undefined || !hasLeaderExited(String(state.record));
}

/** Whether the PID's group is safe to signal: the machine has not rebooted, and no other process has reused the PID. */
export function isOurs(state: HandleState): boolean {
  return isRunning(state) || (state.bootId === BOOT_ID && processStart(Number(state.pid)) === undefined);
}

/**
 * Signals the supervised command but not its children, as a user who sends a signal expects. Falls back to the whole
 * process group if the system does not expose the process tree, or the command has exited.
 */
export function signalCommand(supervisor: number, depth: number, signal: NodeJS.Signals): boolean {
  const command = descendant(supervisor, depth);
  return command === undefined ? signalGroup(supervisor, signal) : signalProcess(command, signal);
}

/** Follows the oldest child of each process for `depth` generations. */
export function descendant(pid: number, depth: number): number | undefined {
  const child = firstChild(pid);
  return child === undefined || depth === 1 ? child : descendant(child, depth - 1);
}

function firstChild(pid: number): number | undefined {
  try {
    const [first = ""] = readFileSync(`/proc/${pid}/task/${pid}/children`, "latin1").split(" ");
    return first === "" ? undefined : Number(first);
  } catch {
    return undefined;
  }
}

/** Returns whether the signal was sent: false if the group is gone or belongs to another user. */
export function signalGroup(pgid: number, signal: NodeJS.Signals): boolean {
  return signalProcess(-pgid, signal);
}

export function signalProcess(to: number, signal: NodeJS.Signals): boolean {
  try {
    process.kill(to, signal);
    return true;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "ESRCH" || code === "EPERM") return false;
    throw error;
  }
}

/** Falls back to SIGINT if the name is empty or unknown. */
export function signalName(name: string): NodeJS.Signals {
  return knownSignal(name) ?? "SIGINT";
}

export function knownSignal(name: string): NodeJS.Signals | undefined {
  const full = name.toUpperCase().startsWith("SIG") ? name.toUpperCase() : `SIG${name.toUpperCase()}`;
  return Object.hasOwn(constants.signals, full) ? (full as NodeJS.Signals) : undefined;
}
