// Garbage-collects terminal allocations, oldest first, while disk usage is above its limits.
import { statfsSync } from "node:fs";
import { pause } from "@steppe/concurrency";
import type { Clock } from "@steppe/model";
import type { DiskLimits } from "../config.ts";

export interface DiskUse {
  readonly used: number;
  readonly inodes: number;
}

export function diskUse(path: string): DiskUse {
  const { blocks, bfree, bavail, files, ffree } = statfsSync(path);
  // As in df, blocks reserved for root are not available. Some file systems report no inode count.
  const used = blocks - bfree;
  return { used: (100 * used) / (used + bavail || 1), inodes: (100 * (files - ffree)) / (files || 1) };
}

/** `removeOldest` resolves with false when no allocation is left to collect. */
export async function keepDiskFree(
  { everyMs, usedMax, inodesMax }: DiskLimits,
  use: () => DiskUse,
  removeOldest: () => Promise<boolean>,
  clock: Clock,
  signal: AbortSignal,
): Promise<void> {
  const isTooFull = () => {
    const { used, inodes } = use();
    return used > usedMax || inodes > inodesMax;
  };
  while (!signal.aborted) {
    await pause(clock, everyMs, signal);
    while (!signal.aborted && isTooFull() && (await removeOldest()));
  }
}
