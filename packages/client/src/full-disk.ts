// Takes away what has ended, oldest first, while the disk that allocations are on is fuller than it may be.
import { statfsSync } from "node:fs";
import { type Clock, pause } from "@steppe/model";

export interface DiskLimits {
  readonly everyMs: number;
  /** Percent of the disk, and of its inodes. */
  readonly usedMax: number;
  readonly inodesMax: number;
}

export interface DiskUse {
  readonly used: number;
  readonly inodes: number;
}

export function diskUse(path: string): DiskUse {
  const { blocks, bfree, bavail, files, ffree } = statfsSync(path);
  // As df has it: what is kept for root counts as gone. Some file systems do not count inodes.
  const used = blocks - bfree;
  return { used: (100 * used) / (used + bavail || 1), inodes: (100 * (files - ffree)) / (files || 1) };
}

/** `removeOldest` resolves with false when nothing is left that may go. */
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
