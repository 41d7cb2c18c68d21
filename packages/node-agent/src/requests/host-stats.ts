// Measures the host's current CPU, memory and disk usage.

import { realpathSync, statfsSync } from "node:fs";
import os from "node:os";
import { pause } from "@steppe/concurrency";
import type { Clock } from "@steppe/model";
import { isInside } from "../inside-dir.ts";
import { readIfThere } from "../read-if-there.ts";
import { regionNs } from "../region-time.ts";

/** Bounds on the time over which CPU usage is measured. The kernel counts in steps of 10 ms. */
const SPAN_MS = { least: 250, most: 10_000 };

/** Per cent of one core. */
export interface CpuStats {
  readonly CPU: string;
  readonly User: number;
  readonly System: number;
  readonly Idle: number;
  readonly TotalPercent: number;
  /** MHz. */
  readonly TotalTicks: number;
}

export interface DiskStats {
  readonly Device: string;
  readonly Mountpoint: string;
  readonly Size: number;
  readonly Used: number;
  readonly Available: number;
  readonly UsedPercent: number;
  readonly InodesUsedPercent: number;
}

export interface HostStats {
  readonly Timestamp: number;
  readonly Uptime: number;
  readonly CPU: readonly CpuStats[];
  readonly CPUTicksConsumed: number;
  readonly Memory: Readonly<Record<"Total" | "Available" | "Used" | "Free", number>>;
  readonly DiskStats: readonly DiskStats[];
  readonly AllocDirStats: DiskStats;
  readonly DeviceStats: null;
}

export class HostMeter {
  readonly #allocDir: string;
  readonly #coreMhz: number;
  readonly #clock: Clock;
  #last: { readonly atMs: number; readonly cpus: readonly os.CpuInfo[] };
  #usage: readonly CpuStats[] | undefined;

  constructor(allocDir: string, coreMhz: number, clock: Clock) {
    this.#allocDir = allocDir;
    this.#coreMhz = coreMhz;
    this.#clock = clock;
    this.#last = { atMs: clock.monotonicMs(), cpus: os.cpus() };
  }

  /** Samples the CPUs now and then, so that a reading is recent without waiting for a second sample. */
  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      await pause(this.#clock, SPAN_MS.most, signal);
      this.#cpuStats();
    }
  }

  read(): HostStats {
    const CPU = this.#cpuStats();
    const mounts = mountedDevices();
    const allocDir = realpathSync(this.#allocDir);
    const home = mounts.findLast(({ Mountpoint }) => isInside(Mountpoint, allocDir));
    const AllocDirStats = diskStats({ Device: home?.Device ?? "", Mountpoint: allocDir });
    const disks = mounts.filter((it, n) => mounts.findIndex(({ Device }) => Device === it.Device) === n);
    return {
      Timestamp: regionNs(this.#clock),
      Uptime: Math.floor(os.uptime()),
      CPU,
      CPUTicksConsumed: CPU.reduce((sum, { TotalTicks }) => sum + TotalTicks, 0),
      Memory: memoryStats(),
      DiskStats: disks.length === 0 ? [AllocDirStats] : disks.flatMap(unlessClosed),
      AllocDirStats,
      DeviceStats: null,
    };
  }

  #cpuStats(): readonly CpuStats[] {
    const [before, atMs] = [this.#last, this.#clock.monotonicMs()];
    if (this.#usage !== undefined && atMs - before.atMs < SPAN_MS.least) return this.#usage;
    this.#last = { atMs, cpus: os.cpus() };
    this.#usage = this.#last.cpus.map(({ times }, n) => {
      const spent = (...kinds: (keyof typeof times)[]) =>
        kinds.reduce((sum, kind) => sum + times[kind] - (before.cpus[n]?.times[kind] ?? 0), 0);
      const [user, system] = [spent("user", "nice"), spent("sys", "irq")];
      const all = user + system + spent("idle");
      const [User, System] = [percent(user, all), percent(system, all)];
      const TotalPercent = User + System;
      return {
        CPU: `cpu${n}`,
        User,
        System,
        Idle: 100 - TotalPercent,
        TotalPercent,
        TotalTicks: (TotalPercent / 100) * this.#coreMhz,
      };
    });
    return this.#usage;
  }
}

const percent = (part: number, all: number): number => (all === 0 ? 0 : (100 * part) / all);

/** Node's "free" memory is what Linux calls available: it counts the caches that can be dropped. */
function memoryStats(): HostStats["Memory"] {
  const [Total, Available] = [os.totalmem(), os.freemem()];
  const freeKb = /^MemFree:\s*(\d+)/m.exec(readIfThere("/proc/meminfo") ?? "")?.[1];
  return { Total, Available, Used: Total - Available, Free: freeKb === undefined ? Available : Number(freeKb) * 1024 };
}

type Mounted = Pick<DiskStats, "Device" | "Mountpoint">;

/** Block devices only: asking a network file system could hang the agent. */
function mountedDevices(): Mounted[] {
  const unescaped = (text: string) =>
    text.replace(/\\([0-7]{3})/g, (_, code) => String.fromCharCode(Number.parseInt(code, 8)));
  const lines = (readIfThere("/proc/self/mounts") ?? "").split("\n").filter((it) => it.startsWith("/dev/"));
  return lines
    .map((line) => line.split(" ").map(unescaped))
    .map(([Device = "", Mountpoint = ""]) => ({ Device, Mountpoint }));
}

function unlessClosed(mounted: Mounted): DiskStats[] {
  try {
    return [diskStats(mounted)];
  } catch {
    return [];
  }
}

/** As `df`: blocks that are reserved for root are neither used nor available. */
function diskStats(mounted: Mounted): DiskStats {
  const { bsize, blocks, bfree, bavail, files, ffree } = statfsSync(mounted.Mountpoint);
  const [Used, Available] = [bsize * (blocks - bfree), bsize * bavail];
  const shares = { UsedPercent: percent(Used, Used + Available), InodesUsedPercent: percent(files - ffree, files) };
  return { ...mounted, Size: bsize * blocks, Used, Available, ...shares };
}
