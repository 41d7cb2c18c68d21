// What processes of this machine have used, from /proc.
import { readdirSync, readFileSync } from "node:fs";
import { readProcessStat } from "@steppe/runtime/process-stat";

/** Milliseconds of CPU that the processes and those that they began used so far, all threads, to 10 ms. */
export function cpuMs(pids: readonly number[]): number {
  return withChildren(pids).reduce((sum, pid) => sum + cpuOf(pid), 0);
}

/** With that of its children that have ended. 0 when it has ended itself meanwhile: then it is its parent's. */
function cpuOf(pid: number): number {
  const stat = readProcessStat(pid);
  return stat === undefined ? 0 : (stat.userTicks + stat.systemTicks + stat.reapedChildrenTicks) * 10;
}

/** Resident memory of it and those that it began now, MB. */
export function residentMb(pid: number): number {
  return withChildren([pid]).reduce((sum, it) => sum + ownMb(it), 0);
}

function ownMb(pid: number): number {
  return Number(/^VmRSS:\s+(\d+)/m.exec(read(`/proc/${pid}/status`))?.[1] ?? 0) / 1024;
}

/** Proportional set size of the processes and all their descendants, MB: pages that they share count once. */
export function proportionalMb(pids: readonly number[]): number {
  const pssKb = (pid: number) => Number(/^Pss:\s+(\d+)/m.exec(read(`/proc/${pid}/smaps_rollup`))?.[1] ?? 0);
  return withDescendants(pids).reduce((sum, pid) => sum + pssKb(pid), 0) / 1024;
}

/** By each process's parent, since `childrenOf` misses what other threads than the first have started. */
function withDescendants(pids: readonly number[]): number[] {
  const all = readdirSync("/proc").map(Number).filter(Number.isInteger);
  const parents = all.map((pid) => [pid, readProcessStat(pid)?.parent] as const);
  const found = new Set(pids);
  // A set's iterator also visits what is added on the way.
  for (const member of found) for (const [pid, parent] of parents) if (parent === member) found.add(pid);
  return [...found];
}

/** Processes that it began and that have not ended: a server makes each snapshot in one of its own. */
export function childrenOf(pid: number): number[] {
  return read(`/proc/${pid}/task/${pid}/children`).split(" ").filter(Boolean).map(Number);
}

function withChildren(pids: readonly number[]): number[] {
  return pids.flatMap((pid) => [pid, ...childrenOf(pid)]);
}

/** Empty when the process has ended. */
function read(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}

const LOOK_MS = 250;

/**
 * The most that processes, with those that they began, have in memory at once, as it is looked at four times a second.
 */
export class PeakMemory implements Disposable {
  readonly #timer: NodeJS.Timeout;
  mb = 0;

  constructor(pids: readonly number[]) {
    const look = () => {
      this.mb = Math.max(
        this.mb,
        pids.reduce((sum, pid) => sum + residentMb(pid), 0),
      );
    };
    look();
    this.#timer = setInterval(look, LOOK_MS);
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
  }
}

/** How many threads it has. */
export function threads(pid: number): number {
  return readdirSync(`/proc/${pid}/task`).length;
}
