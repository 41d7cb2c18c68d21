// Decides which terminal allocations a node keeps, so that users can still read their logs.
import { heapBytes } from "@steppe/model";
import type { Job, TaskGroup } from "@steppe/proto";

const MIB = 2 ** 20;
/** Enough for the default 50 allocations, even if each belongs to a different job with a 500 kB template. */
const BYTES_MAX = 128 * MIB;

interface Ended {
  readonly job: Job;
  readonly group: TaskGroup;
}

/**
 * Returns the oldest allocations, which exceed the count limit or the byte limit. A job counts once, as allocations
 * share it in memory. Each allocation also counts its stored copy of the job, which holds only its own group.
 */
export function surplusOf<T extends Ended>(oldestFirst: readonly T[], countMax: number): T[] {
  // The byte limit grows when an operator raises the count limit.
  let bytesLeft = Math.max(BYTES_MAX, countMax * MIB);
  // The newest allocation's job is not counted. Otherwise one oversized job would leave no logs at all.
  const jobs = new Set([oldestFirst.at(-1)?.job]);
  const lastSurplus = oldestFirst.findLastIndex(({ job, group }, n) => {
    bytesLeft -=
      (jobs.has(job) ? 0 : bytesOf(job, () => job)) + bytesOf(group, () => ({ ...job, TaskGroups: [group] }));
    jobs.add(job);
    return bytesLeft < 0 || oldestFirst.length - n > countMax;
  });
  return oldestFirst.slice(0, lastSurplus + 1);
}

const sizes = new WeakMap<Job | TaskGroup, number>();

function bytesOf(key: Job | TaskGroup, kept: () => Job): number {
  const bytes = sizes.get(key) ?? heapBytes(kept());
  sizes.set(key, bytes);
  return bytes;
}
