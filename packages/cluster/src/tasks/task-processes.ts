// Signals for every process of a node's tasks. These functions block: all but exit handlers call them through `inThread`.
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

/** Reached only by a process that hangs in the kernel. It runs no more code of its own. */
const EXIT_TIMEOUT_MS = 5_000;
/** Without a process table a zombie looks alive, and nobody may ever reap it. */
const UNSEEN_EXIT_TIMEOUT_MS = 500;
const STOP_TIMEOUT_MS = 1_000;

/** Returns what it stopped: PIDs, and group IDs as negative numbers. */
export function freezeProcesses(allocDir: string, stoppedAlready: readonly number[] = []): number[] {
  const stopped = new Set(stoppedAlready);
  // A process may fork between being found and being stopped.
  for (let before = -1; before !== stopped.size; ) {
    before = stopped.size;
    for (const target of findTargets(allocDir)) if (sendSignal(target, "SIGSTOP")) stopped.add(target);
  }
  return [...stopped];
}

/** As `freezeProcesses`, and waits for the effect: the other threads of a process run until one has taken the signal. */
export function finishFreeze(allocDir: string, signalled: readonly number[]): number[] {
  const targets = freezeProcesses(
    allocDir,
    signalled.filter((target) => sendSignal(target, 0)),
  );
  blockWhile(() => targets.some((target) => target > 0 && isActive(target)), STOP_TIMEOUT_MS);
  return targets;
}

/** Returns false, and does nothing, if the node has no singleton's watchdog. */
export function thawBeforeWatchdogs(allocDir: string): boolean {
  const groups = liveGroups(allocDir);
  if (!groups.some(({ isWatchdog }) => isWatchdog)) return false;
  for (const { id, isWatchdog } of groups) if (!isWatchdog) sendSignal(-id, "SIGCONT");
  return true;
}

export function thawProcesses(allocDir: string): void {
  for (const target of findTargets(allocDir)) sendSignal(target, "SIGCONT");
}

/** All are stopped first, so that none sees another die: as in a power loss, no exit status is recorded. */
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

/** `frozen` is what `freezeProcesses` returned. */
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

/** The tasks' processes that the system shows as neither stopped nor ended, in words. */
export function describeActive(allocDir: string): string[] {
  const groups = liveGroups(allocDir);
  const pids = findTargets(allocDir, ({ isActive }) => isActive).filter((target) => target > 0);
  return pids.map((pid) => {
    const task = groups.find(({ id }) => id === readProcessStat(pid)?.group)?.task;
    return `${task === undefined ? "a task" : `the task ${task}`} (PID ${pid})`;
  });
}

/** Returns group IDs as negative numbers, and then PIDs. */
export function findTargets(allocDir: string, only: (entry: ProcessEntry) => boolean = () => true): number[] {
  if (!existsSync(allocDir)) return [];
  const realDir = realpathSync(allocDir);
  const table = readProcessTable();
  const groups = liveGroups(allocDir).map(({ id }) => id);
  // A daemon leaves its group and its parent, and may clear its environment or close its files, but seldom both.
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
