// Which ended allocations a node keeps, for those who want to read their logs.
import { heapBytes } from "@steppe/model";
import type { Job, TaskGroup } from "@steppe/proto";

const MIB = 2 ** 20;
/** The default 50 allocations fit, each of another job with a template of 500 kB. */
const BYTES_MAX = 128 * MIB;

interface Ended {
  readonly job: Job;
  readonly group: TaskGroup;
}

/**
 * Those of `oldestFirst` that exceed the count or the limit in bytes. A job counts once, as allocations share it in
 * memory. Each allocation also counts its stored copy of the job, which has no other group.
 */
export function surplusOf<T extends Ended>(oldestFirst: readonly T[], countMax: number): T[] {
  // An operator who raises the count gets room for it.
  let bytesLeft = Math.max(BYTES_MAX, countMax * MIB);
  // The newest job is free, or one that exceeds the limit by itself would leave no logs at all.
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
