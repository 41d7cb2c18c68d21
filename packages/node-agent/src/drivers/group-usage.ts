// Reads the CPU and memory usage of a group of processes from /proc.
import { readdirSync } from "node:fs";
import { readProcessStat } from "@steppe/runtime/process-stat";
import type { TaskResourceTotals } from "./driver.ts";

/** USER_HZ, the unit of CPU times in /proc. It does not depend on the kernel's timer frequency. */
const TICKS_PER_SECOND = 100;

/** `of` is a process group ID or a list of PIDs. Returns zeros without /proc, or if the processes have exited. */
export function groupUsage(of: number | readonly number[]): TaskResourceTotals {
  const usage = { memoryBytes: 0, userSeconds: 0, systemSeconds: 0 };
  for (const name of typeof of === "number" ? processes() : of) {
    const stat = readProcessStat(Number(name));
    if (stat === undefined || (typeof of === "number" && stat.group !== of)) continue;
    usage.userSeconds += stat.userTicks / TICKS_PER_SECOND;
    usage.systemSeconds += stat.systemTicks / TICKS_PER_SECOND;
    usage.memoryBytes += stat.residentPages * 4096;
  }
  return usage;
}

function processes(): string[] {
  try {
    return readdirSync("/proc").filter((name) => /^\d+$/.test(name));
  } catch {
    return [];
  }
}
