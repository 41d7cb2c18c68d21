import { readFileSync } from "node:fs";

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
  /** Of a zombie, as wait(2) would give it. */
  readonly exitStatus: number;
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
      exitStatus: Number(fields[49]),
    };
  } catch {
    return undefined;
  }
}
