// Reads a process's entry in /proc, and its identity: a PID can be reused, but not with the same boot ID and start time.
import { existsSync, readFileSync } from "node:fs";

/** The start time of a process that exists, if the system does not tell it. Stored in files. */
export const UNKNOWN_START = "unknown";
/** Changes at every reboot. Empty on systems without /proc. */
export const BOOT_ID: string = readBootId();

export interface ProcessStat {
  readonly state: string;
  readonly parent: number;
  readonly group: number;
  readonly userTicks: number;
  readonly systemTicks: number;
  readonly reapedChildrenTicks: number;
  readonly threads: number;
  readonly startTicks: number;
  readonly residentPages: number;
}

/** Parses /proc/PID/stat. Undefined if there is no such process, or no /proc. */
export function readProcessStat(pid: number): ProcessStat | undefined {
  try {
    const text = readFileSync(`/proc/${pid}/stat`, "latin1");
    // The command name before these fields is in parentheses and may contain anything.
    const fields = text.slice(text.lastIndexOf(")") + 2).split(" ");
    return {
      state: fields[0] ?? "",
      parent: Number(fields[1]),
      group: Number(fields[2]),
      userTicks: Number(fields[11]),
      systemTicks: Number(fields[12]),
      reapedChildrenTicks: Number(fields[13]) + Number(fields[14]),
      threads: Number(fields[17]),
      startTicks: Number(fields[19]),
      residentPages: Number(fields[21]),
    };
  } catch {
    return undefined;
  }
}

/**
 * The start time of a process, in clock ticks since boot, or undefined if it has ended. `UNKNOWN_START` if there is no
 * /proc, or no descriptor to read it with. A process shows as a zombie as soon as its main thread exits, but holds its
 * ports and locks until its last thread does; `endsWith` says which of the two is its end.
 */
export function processStart(pid: number, endsWith: "main-thread" | "last-thread" = "main-thread"): string | undefined {
  const stat = readProcessStat(pid);
  if (stat === undefined) return exists(pid) ? UNKNOWN_START : undefined;
  const isZombie = stat.state === "Z" || stat.state === "X";
  return isZombie && (endsWith === "main-thread" || stat.threads <= 1) ? undefined : String(stat.startTicks);
}

function exists(pid: number): boolean {
  if (existsSync("/proc/self/stat")) return existsSync(`/proc/${pid}/stat`);
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

function readBootId(): string {
  try {
    return readFileSync("/proc/sys/kernel/random/boot_id", "latin1").trim();
  } catch {
    return "";
  }
}
