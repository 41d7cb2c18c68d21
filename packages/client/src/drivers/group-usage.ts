// What the processes of a group take, from /proc.
import { readdirSync } from "node:fs";
import { readProcessStat } from "@steppe/runtime/process-stat";
import type { TaskUsed } from "./driver.ts";

/** Ticks of the scheduler's clock a second, as Linux tells them to programs on every machine. */
const TICKS_PER_SECOND = 100;

/** Of a process group, or of these processes. Nothing where the system has no /proc, or they have ended. */
export function groupUsage(of: number | readonly number[]): TaskUsed {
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
