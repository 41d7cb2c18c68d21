// Finds and signals the processes of a node's tasks. These functions block: use `inThread`, except in exit handlers.
import { existsSync, realpathSync } from "node:fs";
import { readProcessStat } from "@steppe/runtime/process-stat";
import {
  familyOf,
  isActive,
  isAnyAlive,
  type ProcessEntry,
  readProcessTable,
  sendSignal,
} from "../host/process-table.ts";
import type { LiveTask } from "../process.ts";
import { liveGroups } from "./process-groups.ts";

/**
 * How long to wait for killed processes to exit. Only a process that hangs in the kernel takes this long. Giving up is
 * safe, since it runs no more user code.
 */
const EXIT_TIMEOUT_MS = 5_000;
/** A short timeout for systems without a process table, where a zombie looks alive and may never be reaped. */
const UNSEEN_EXIT_TIMEOUT_MS = 500;
const STOP_TIMEOUT_MS = 1_000;

/** Sends SIGSTOP to all task processes. Returns their PIDs, and their group IDs as negative numbers. */
export function freezeProcesses(allocDir: string, stoppedAlready: readonly number[] = []): number[] {
  const stopped = new Set(stoppedAlready);
  // Repeat until nothing new is found, because a process may fork between being found and being stopped.
  for (let before = -1; before !== stopped.size; ) {
    before = stopped.size;
    for (const target of findTargets(allocDir)) if (sendSignal(target, "SIGSTOP")) stopped.add(target);
  }
  return [...stopped];
}

/**
 * Sends SIGSTOP to all task processes, and waits until they have stopped: a process keeps running until one of its
 * threads handles the signal. `signalled` has the targets of an earlier `freezeProcesses`.
 */
export function finishFreeze(allocDir: string, signalled: readonly number[]): number[] {
  const targets = freezeProcesses(
    allocDir,
    signalled.filter((target) => sendSignal(target, 0)),
  );
  blockWhile(() => targets.some((target) => target > 0 && isActive(target)), STOP_TIMEOUT_MS);
  return targets;
}

/**
 * Resumes all process groups except the watchdogs, which kill a singleton's tasks when its lease expires. Returns
 * false, and does nothing, if the node has no watchdog.
 */
export function thawBeforeWatchdogs(allocDir: string): boolean {
  const groups = liveGroups(allocDir);
  if (!groups.some(({ isWatchdog }) => isWatchdog)) return false;
  for (const { id, isWatchdog } of groups) if (!isWatchdog) sendSignal(-id, "SIGCONT");
  return true;
}

export function thawProcesses(allocDir: string): void {
  for (const target of findTargets(allocDir)) sendSignal(target, "SIGCONT");
}

/** Suspends all processes first, so that none sees another die. As in a power loss, no exit status is recorded. */
export function killProcesses(allocDir: string): void {
  const targets = freezeProcesses(allocDir);
  for (const target of targets) sendSignal(target, "SIGKILL");
  waitForExit(allocDir, targets);
}

export function waitForExit(allocDir: string, targets: readonly number[]): void {
  const pids = targets.filter((target) => target > 0);
  if (pids.length > 0) {
    blockWhile(() => isAnyAlive(pids), EXIT_TIMEOUT_MS);
  } else {
    blockWhile(() => liveGroups(allocDir).length > 0, EXIT_TIMEOUT_MS);
    blockWhile(() => targets.some((group) => sendSignal(group, 0)), UNSEEN_EXIT_TIMEOUT_MS);
  }
}

export function taskProcesses(allocDir: string): number[] {
  return findTargets(allocDir).filter((target) => target > 0);
}

/** Lists the node's live tasks. `frozen` has the PIDs and negated group IDs that `freezeProcesses` stopped. */
export function listTasks(allocDir: string, frozen: readonly number[]): LiveTask[] {
  const table = frozen.length === 0 ? [] : readProcessTable();
  const runs = (id: number): boolean => {
    const family = familyOf(table, ({ group }) => group === id);
    return table.some(({ pid, isActive }) => isActive && family.includes(pid));
  };
  return liveGroups(allocDir).flatMap(({ id, allocation, task }): LiveTask[] => {
    const state = frozen.includes(-id) && !runs(id) ? "frozen" : "running";
    return task === undefined ? [] : [{ allocation, task, instance: String(id), state }];
  });
}

/** Describes each task process that is neither suspended nor dead. */
export function describeActive(allocDir: string): string[] {
  const groups = liveGroups(allocDir);
  const pids = findTargets(allocDir, ({ isActive }) => isActive).filter((target) => target > 0);
  return pids.map((pid) => {
    const task = groups.find(({ id }) => id === readProcessStat(pid)?.group)?.task;
    return `${task === undefined ? "a task" : `the task ${task}`} (PID ${pid})`;
  });
}

/** Finds the tasks' processes, as targets for kill(2): group IDs as negative numbers, followed by PIDs. */
export function findTargets(allocDir: string, only: (entry: ProcessEntry) => boolean = () => true): number[] {
  if (!existsSync(allocDir)) return [];
  const realDir = realpathSync(allocDir);
  const table = readProcessTable();
  const groups = liveGroups(allocDir).map(({ id }) => id);
  // A daemonized process leaves its group and parent. It is still found unless it both clears its environment and
  // closes the `.mark` file that tasks inherit as an open descriptor, which is rare.
  const isOfTask = ({ group, mark, environment }: ProcessEntry): boolean =>
    groups.includes(group) ||
    (mark.startsWith(`${realDir}/`) && /\/\.supervisor\/.*\.mark( \(deleted\))?$/.test(mark)) ||
    environment.some((variable) => variable.startsWith(`NOMAD_ALLOC_DIR=${allocDir}/`));
  const wanted = new Set(table.filter(only).map(({ pid }) => pid));
  return [...groups.map((id) => -id), ...familyOf(table, isOfTask).filter((pid) => wanted.has(pid))];
}

function blockWhile(condition: () => boolean, timeoutMs: number): void {
  const deadline = performance.now() + timeoutMs;
  while (condition() && performance.now() < deadline) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2);
}
