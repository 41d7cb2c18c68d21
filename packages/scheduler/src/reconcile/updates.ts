import { groupUpdate } from "@steppe/model";
import type { Job, TaskGroup } from "@steppe/proto";
import { type AllocationView, groupOf } from "@steppe/state";

export type Update = ReturnType<typeof groupUpdate>;

/** Decides whether an allocation needs an in-place or a destructive update. Compares each pair of groups only once. */
export class Updates {
  readonly #job: Job;
  readonly #known: Map<TaskGroup, Update> = new Map();

  constructor(job: Job) {
    this.#job = job;
  }

  isCurrent({ Job }: AllocationView): boolean {
    return Job.Version === this.#job.Version && Job.CreateIndex === this.#job.CreateIndex;
  }

  /** Returns `none` only for the current version. An older version with an identical group is updated in place. */
  of(allocation: AllocationView): Update {
    if (this.isCurrent(allocation)) return "none";
    const before = groupOf(allocation.Job, allocation.TaskGroup);
    const after = groupOf(this.#job, allocation.TaskGroup);
    if (before === undefined || after === undefined) return "destructive";
    let update = this.#known.get(before);
    if (update === undefined) {
      update = groupUpdate(before, after, allocation.Job, this.#job) === "destructive" ? "destructive" : "in-place";
      this.#known.set(before, update);
    }
    return update;
  }
}
