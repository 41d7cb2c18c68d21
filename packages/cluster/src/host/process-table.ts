// The machine's processes, for finding those that have left their task's process group.
import { spawnSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync, readlinkSync } from "node:fs";
import { readProcessStat } from "@steppe/runtime/process-stat";

export interface ProcessEntry {
  readonly pid: number;
  readonly parent: number;
  readonly group: number;
  /** False if the process is stopped, or in uninterruptible sleep, where signals take effect before it runs again. */
  readonly isActive: boolean;
  /** Environment variables, as `NAME=value`; empty if the system does not expose them. */
  readonly environment: readonly string[];
  /** Path of the file that the process has open as descriptor `MARK_FD`, or empty. */
  readonly mark: string;
}

/**
 * In a local cluster, a task's processes inherit this descriptor from the task's supervisor, and the open file
 * identifies the task even if a process leaves the task's process group. The `exec` driver closes the descriptor.
 */
const MARK_FD = 9;

/** Lists all processes except zombies. Empty where there is neither /proc nor a working `ps`. */
export function readProcessTable(): ProcessEntry[] {
  if (!existsSync("/proc/self/stat")) return readWithTools();
  return readdirSync("/proc").flatMap((name) => (/^\d+$/.test(name) ? readFromProc(Number(name)) : []));
}

/** Whether one of the processes has not ended yet. */
export function isAnyAlive(pids: readonly number[]): boolean {
  const entries = existsSync("/proc/self/stat") ? pids.flatMap(readFromProc) : readWithTools();
  return entries.some(({ pid }) => pids.includes(pid));
}

function readFromProc(pid: number): ProcessEntry[] {
  const stat = readProcessStat(pid);
  // The main thread shows as a zombie while other threads still keep the process's sockets open.
  if (stat === undefined || (stat.state === "Z" && stat.threads === 1)) return [];
  const environment = orEmpty(() => readFileSync(`/proc/${pid}/environ`, "utf8")).split("\0");
  const mark = orEmpty(() => readlinkSync(`/proc/${pid}/fd/${MARK_FD}`));
  return [{ pid, parent: stat.parent, group: stat.group, isActive: isActiveState(stat.state), environment, mark }];
}

/**
 * Whether the process is running or sleeping. False if it is stopped, in uninterruptible sleep or gone, or if there is
 * neither /proc nor a working `ps`.
 */
export function isActive(pid: number): boolean {
  const state = existsSync("/proc/self/stat")
    ? readProcessStat(pid)?.state
    : output("ps", "-o", "stat=", "-p", `${pid}`);
  return isActiveState(state?.trim() ?? "");
}

function isActiveState(state: string): boolean {
  return /^[RSI]/.test(state);
}

/** Returns "" if a read of /proc fails, as when the process has ended or belongs to another user. */
export function orEmpty(read: () => string): string {
  try {
    return read();
  } catch {
    return "";
  }
}

/** Reads the process table with `lsof` and `ps`. For macOS, which has both but no /proc. */
export function readWithTools(): ProcessEntry[] {
  const open = output("lsof", "-nPw", "-d", String(MARK_FD), "-F", "pfn").matchAll(/^p(\d+)\nf.*\nn(.*)$/gm);
  const marks = new Map([...open].map(([, pid, path]) => [pid, path]));
  const rows = output("ps", "-A", "-o", "pid,ppid,pgid,stat").matchAll(/^ *(\d+) +(\d+) +(\d+) +([^Z ])/gm);
  return [...rows].map(([, pid, parent, group, state = ""]) => ({
    pid: Number(pid),
    parent: Number(parent),
    group: Number(group),
    isActive: isActiveState(state),
    environment: [],
    mark: marks.get(pid) ?? "",
  }));
}

export function output(tool: string, ...args: readonly string[]): string {
  const env = { ...process.env, PATH: `${process.env.PATH}:/bin:/usr/sbin` };
  return spawnSync(tool, args, { env, encoding: "utf8", timeout: 30_000 }).stdout ?? "";
}

/** The PIDs of the matching processes, their descendants, and the members of the process groups that they lead. */
export function familyOf(table: readonly ProcessEntry[], matches: (entry: ProcessEntry) => boolean): number[] {
  const family = new Set(table.filter(matches).map(({ pid }) => pid));
  // A set's iterator also visits the members that are added during the loop.
  for (const member of family) {
    for (const { pid, parent, group } of table) if (parent === member || group === member) family.add(pid);
  }
  return [...family];
}

/** A negative target is a process group. Returns false if the target has ended or belongs to another user. */
export function sendSignal(target: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(target, signal);
  } catch {
    return false;
  }
}
