// Telling a process from a later one with the same number.
import { existsSync, readFileSync } from "node:fs";
import { constants } from "node:os";
import { readProcessStat } from "@steppe/runtime/process-stat";
import type { HandleState } from "./driver.ts";
import { hasLeaderExited } from "./group-record.ts";

/** What `isRunning` and `isOurs` recognise a process by. */
export function identityOf(pid: number): HandleState {
  return { pid, startTicks: processStart(pid) ?? "", bootId: bootId() };
}

export function isRunning(state: HandleState): boolean {
  if (state.bootId !== bootId() || processStart(Number(state.pid)) !== state.startTicks) return false;
  // Without /proc there is no start time to compare.
  return state.bootId !== "" || state.record === undefined || !hasLeaderExited(String(state.record));
}

/** The number may be another's by now: after a reboot, or because a process that came later has it. */
export function isOurs(state: HandleState): boolean {
  return isRunning(state) || (state.bootId === bootId() && processStart(Number(state.pid)) === undefined);
}

/** Clock ticks since boot at which the process started; undefined when there is none, or only its remains. */
export function processStart(pid: number): string | undefined {
  const stat = readProcessStat(pid);
  if (stat === undefined) return processStartWithoutProc(pid);
  return stat.state === "Z" || stat.state === "X" ? undefined : String(stat.startTicks);
}

/** Systems without /proc only tell whether there is a process. */
function processStartWithoutProc(pid: number): string | undefined {
  if (existsSync("/proc/self/stat")) return undefined;
  try {
    process.kill(pid, 0);
    return "unknown";
  } catch {
    return undefined;
  }
}

/** Differs after a reboot; empty where the system does not tell. */
export function bootId(): string {
  try {
    return readFileSync("/proc/sys/kernel/random/boot_id", "latin1").trim();
  } catch {
    return "";
  }
}

/**
 * To the command that a supervising shell runs, and not to what the command started, as a user who names a signal
 * expects; to the whole group where the system does not tell who is whose child, or there is no command any more.
 */
export function signalCommand(supervisor: number, depth: number, signal: NodeJS.Signals): boolean {
  const command = descendant(supervisor, depth);
  return command === undefined ? signalGroup(supervisor, signal) : signalProcess(command, signal);
}

/** The oldest child's oldest child, and so on. */
export function descendant(pid: number, depth: number): number | undefined {
  const child = firstChild(pid);
  return child === undefined || depth === 1 ? child : descendant(child, depth - 1);
}

/** The status of a child that has ended but is not collected yet, as wait(2) gives it. */
export function uncollectedStatus(parent: number): number | undefined {
  const child = firstChild(parent);
  const stat = child === undefined ? undefined : readProcessStat(child);
  // The first thread is a zombie as soon as it has ended, even while others run.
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

/** Whether anything received it. A group of somebody else's processes does not. */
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

/** SIGINT when the job names none, or none that exists. */
export function signalName(name: string): NodeJS.Signals {
  return knownSignal(name) ?? "SIGINT";
}

export function knownSignal(name: string): NodeJS.Signals | undefined {
  const full = name.toUpperCase().startsWith("SIG") ? name.toUpperCase() : `SIG${name.toUpperCase()}`;
  return Object.hasOwn(constants.signals, full) ? (full as NodeJS.Signals) : undefined;
}
