// Signals for every process of a node's tasks. Synchronous, because exit handlers call it too.
import { existsSync, realpathSync } from "node:fs";
import { familyOf, type ProcessEntry, readProcessTable, sendSignal } from "../host/process-table.ts";
import { liveGroups } from "./process-groups.ts";

/** Reached only by a process that hangs in the kernel. It runs no more code of its own. */
const EXIT_TIMEOUT_MS = 5_000;
/** Without a process table a zombie looks alive, and nobody may ever reap it. */
const UNSEEN_EXIT_TIMEOUT_MS = 500;
const HEAD_START_MS = 500;

/** Returns what it stopped: PIDs, and group IDs as negative numbers. */
export function freezeProcesses(allocDir: string): number[] {
  const stopped = new Set<number>();
  // A process may fork between being found and being stopped.
  for (let before = -1; before !== stopped.size; ) {
    before = stopped.size;
    for (const target of findTargets(allocDir)) if (sendSignal(target, "SIGSTOP")) stopped.add(target);
  }
  return [...stopped];
}

/** On a real machine, a singleton's task may or may not run before its watchdog kills it. A test needs the worse case. */
export function thawProcesses(allocDir: string): void {
  const groups = liveGroups(allocDir);
  if (groups.some(({ isWatchdog }) => isWatchdog)) {
    for (const { id, isWatchdog } of groups) if (!isWatchdog) sendSignal(-id, "SIGCONT");
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, HEAD_START_MS);
  }
  for (const target of findTargets(allocDir)) sendSignal(target, "SIGCONT");
}

/** All are stopped first, so that none sees another die: as in a power loss, no exit status is recorded. */
export function killProcesses(allocDir: string): void {
  const targets = freezeProcesses(allocDir);
  for (const target of targets) sendSignal(target, "SIGKILL");
  if (targets.some((target) => target > 0)) {
    blockWhile(() => readProcessTable().some(({ pid }) => targets.includes(pid)), EXIT_TIMEOUT_MS);
  } else {
    blockWhile(() => liveGroups(allocDir).length > 0, EXIT_TIMEOUT_MS);
    blockWhile(() => targets.some((group) => sendSignal(group, 0)), UNSEEN_EXIT_TIMEOUT_MS);
  }
}

export function taskProcesses(allocDir: string): number[] {
  return findTargets(allocDir).filter((target) => target > 0);
}

/** The PIDs of the tasks' processes that the system shows as neither stopped nor ended. */
export function activeProcesses(allocDir: string): number[] {
  return findTargets(allocDir, ({ isActive }) => isActive).filter((target) => target > 0);
}

function findTargets(allocDir: string, only: (entry: ProcessEntry) => boolean = () => true): number[] {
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
