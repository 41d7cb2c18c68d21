import type { TaskResourceTotals } from "../drivers/driver.ts";

interface ResourceUsage {
  readonly MemoryStats: { readonly RSS: number; readonly Usage: number; readonly Measured: readonly string[] };
  /** `TotalTicks` is in MHz. The other numbers are percentages of one core. */
  readonly CpuStats: {
    readonly SystemMode: number;
    readonly UserMode: number;
    readonly TotalTicks: number;
    readonly Percent: number;
    readonly Measured: readonly string[];
  };
}

export interface TaskUsage {
  readonly ResourceUsage: ResourceUsage;
  readonly Timestamp: number;
  readonly Pids: null;
}

export interface AllocationUsage {
  readonly ResourceUsage: ResourceUsage;
  readonly Tasks: Readonly<Record<string, TaskUsage>>;
  readonly Timestamp: number;
}

const NO_USAGE: TaskResourceTotals = { memoryBytes: 0, userSeconds: 0, systemSeconds: 0 };

interface Reading extends TaskResourceTotals {
  readonly atNs: number;
}

/** Measures the resource usage of an allocation's tasks. CPU usage is the average since the previous reading. */
export class UsageMeter {
  readonly #coreMhz: number;
  readonly #last: Map<string, Reading> = new Map();

  constructor(coreMhz: number) {
    this.#coreMhz = coreMhz;
  }

  /** Reports zero usage if `used` is undefined. A task's first reading covers the time since it started. */
  read(task: string, used: TaskResourceTotals | undefined, startedNs: number, nowNs: number): TaskUsage {
    const now = { ...(used ?? NO_USAGE), atNs: nowNs };
    const last = this.#last.get(task);
    // Ignore the last reading if the task has restarted since, or the clock has been set back.
    const isStale = last === undefined || last.atNs < startedNs || last.atNs >= nowNs;
    const before = isStale ? { ...NO_USAGE, atNs: startedNs } : last;
    this.#last.set(task, now);
    const percent = (of: "userSeconds" | "systemSeconds") =>
      nowNs > before.atNs ? Math.max(0, (100 * (now[of] - before[of]) * 1e9) / (nowNs - before.atNs)) : 0;
    const [UserMode, SystemMode] = [percent("userSeconds"), percent("systemSeconds")];
    const Percent = UserMode + SystemMode;
    const rss = now.memoryBytes;
    return {
      ResourceUsage: {
        MemoryStats: { RSS: rss, Usage: rss, Measured: ["RSS"] },
        CpuStats: {
          SystemMode,
          UserMode,
          TotalTicks: (Percent / 100) * this.#coreMhz,
          Percent,
          Measured: ["System Mode", "User Mode", "Percent"],
        },
      },
      Timestamp: nowNs,
      Pids: null,
    };
  }
}

export function sumUsage(usages: readonly TaskUsage[]): ResourceUsage {
  const sum = (of: (usage: ResourceUsage) => number) => usages.reduce((total, it) => total + of(it.ResourceUsage), 0);
  const memory = sum(({ MemoryStats }) => MemoryStats.RSS);
  return {
    MemoryStats: { RSS: memory, Usage: memory, Measured: ["RSS"] },
    CpuStats: {
      SystemMode: sum(({ CpuStats }) => CpuStats.SystemMode),
      UserMode: sum(({ CpuStats }) => CpuStats.UserMode),
      TotalTicks: sum(({ CpuStats }) => CpuStats.TotalTicks),
      Percent: sum(({ CpuStats }) => CpuStats.Percent),
      Measured: ["System Mode", "User Mode", "Percent"],
    },
  };
}
