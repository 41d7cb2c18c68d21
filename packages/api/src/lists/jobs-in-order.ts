import { compareItems, orderBy } from "@steppe/model";
import type { JobView, StateView } from "@steppe/state";

export const JOB_ORDER = orderBy("Namespace", "ID");

/**
 * All jobs of a region in list order. Sorting ten thousand takes tens of milliseconds, and longer if their IDs share
 * prefixes, so the order is cached, and the few new jobs are merged in.
 */
export class JobsInOrder {
  #of: StateView["jobs"]["byKey"] | undefined = undefined;
  #changedAt = 0;
  #jobs: readonly JobView[] = [];

  of({ jobs: { byKey }, indexes }: StateView): readonly JobView[] {
    const changedAt = Math.max(indexes.changedAt("jobs"), indexes.deletedAt("jobs"));
    if (this.#of === byKey && this.#changedAt === changedAt) return this.#jobs;
    const areAllKept = this.#of === byKey && indexes.deletedAt("jobs") <= this.#changedAt;
    this.#of = byKey;
    this.#changedAt = changedAt;
    const kept = areAllKept ? this.#jobs : this.#jobs.filter((job) => byKey.get(job.key) === job);
    this.#jobs = kept.length === byKey.size ? kept : merged(kept, newest(byKey, kept.length));
    return this.#jobs;
  }
}

function compare(a: JobView, b: JobView): number {
  return compareItems(a.job, b.job, JOB_ORDER);
}

/** The added jobs, sorted. A map keeps insertion order, so they come after the older jobs, whose number is `before`. */
function newest(byKey: ReadonlyMap<string, JobView>, before: number): JobView[] {
  return [...byKey.values()].slice(before).sort(compare);
}

/** Merges two sorted lists, with one binary search for each new job in `came`. */
function merged(kept: readonly JobView[], came: readonly JobView[]): JobView[] {
  const all: JobView[] = [];
  let from = 0;
  for (const job of came) {
    for (const end = placeOf(job, kept, from); from < end; from++) all.push(kept[from] as JobView);
    all.push(job);
  }
  for (; from < kept.length; from++) all.push(kept[from] as JobView);
  return all;
}

/** Binary search for the position of the first job that sorts after `job`. */
function placeOf(job: JobView, among: readonly JobView[], from: number): number {
  let [low, high] = [from, among.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (compare(among[middle] as JobView, job) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}
