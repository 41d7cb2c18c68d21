// Identifies and signals processes, guarding against PID reuse.
import { existsSync, readFileSync } from "node:fs";
import { constants } from "node:os";
import { readProcessStat } from "@steppe/runtime/process-stat";
import type { HandleState } from "./driver.ts";
import { hasLeaderExited } from "./group-record.ts";

/** The start time of a process that exists, if there is no /proc or no descriptor to read it with. */
const UNKNOWN = "unknown";
const BOOT_ID = readBootId();

/** The identity that `isRunning` and `isOurs` check. Unlike a bare PID, it is not reused. */
export function identityOf(pid: number): HandleState {
  return { pid, startTicks: processStart(pid) ?? "", bootId: bootId() };
}

export function isRunning(state: HandleState): boolean {
  const start = processStart(Number(state.pid));
  if (state.bootId !== bootId() || start === undefined) return false;
  if (start !== UNKNOWN && state.startTicks !== UNKNOWN) return start === state.startTicks;
  return state.record === undefined || !hasLeaderExited(String(state.record));
}

/** Whether the PID's group is safe to signal: the machine has not rebooted, and no other process has reused the PID. */
export function isOurs(state: HandleState): boolean {
  return isRunning(state) || (state.bootId === bootId() && processStart(Number(state.pid)) === undefined);
}

/** The start time of a process, in clock ticks since boot. Undefined if it does not exist or is a zombie. */
export function processStart(pid: number): string | undefined {
  const stat = readProcessStat(pid);
  if (stat === undefined) return exists(pid) ? UNKNOWN : undefined;
  return stat.state === "Z" || stat.state === "X" ? undefined : String(stat.startTicks);
}

function exists(pid: number): boolean {
  if (existsSync("/proc/self/stat")) return existsSync(`/proc/${pid}/stat`);
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}

/** Changes at every reboot. Empty on systems without /proc. */
export function bootId(): string {
  return BOOT_ID;
}

function readBootId(): string {
  try {
    return readFileSync("/proc/sys/kernel/random/boot_id", "latin1").trim();
  } catch {
    return "";
  }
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

/** The wait(2) status of the parent's oldest child, if that child has exited but has not been reaped. */
export function unreapedStatus(parent: number): number | undefined {
  const child = firstChild(parent);
  const stat = child === undefined ? undefined : readProcessStat(child);
  // The main thread shows as a zombie as soon as it exits, even while other threads run.
  return stat?.state === "Z" && stat.threads === 1 ? stat.exitStatus : undefined;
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
