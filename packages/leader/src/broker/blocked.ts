import { own } from "@steppe/model";
import type { Evaluation } from "@steppe/proto";
import { type JobKey, jobKey } from "@steppe/state";

/** Caps the remembered node classes (about 100 bytes each), since each short-lived node may have its own class. */
const CLASSES_MAX = 10_000;

/** `missed`: capacity was freed after the scheduler's snapshot, so the evaluation must be processed again now. */
export type BlockResult = "blocked" | "missed";

/**
 * Evaluations that wait for capacity on the computed node classes that they could use. A job has at most one blocked
 * evaluation: the state machine cancels it when a plan creates another, when a plan places everything, or when the job
 * ends.
 *
 * Capacity may be freed between an evaluation's scheduling snapshot and the call of `block`. To detect that, the
 * snapshot's index is compared with the index at which each class last gained capacity.
 */
export class BlockedEvaluations {
  readonly #byJob: Map<JobKey, Evaluation> = new Map();
  readonly #freedAt: Map<string, number> = new Map();
  /** Any node class may have gained capacity up to this log index: `#freedAt` has no record of those changes. */
  #unwatchedUntil: number;
  #lastFreedAt = 0;

  constructor(unwatchedUntil = 0) {
    this.#unwatchedUntil = unwatchedUntil;
  }

  get size(): number {
    return this.#byJob.size;
  }

  block(evaluation: Evaluation): BlockResult {
    const key = jobKey(evaluation.Namespace, evaluation.JobID);
    this.#byJob.delete(key);
    if (this.#missed(evaluation)) return "missed";
    this.#byJob.set(key, evaluation);
    return "blocked";
  }

  /** Records that these node classes gained capacity at `index`. Removes and returns evaluations that may now fit. */
  freed(classes: Iterable<string>, index: number): Evaluation[] {
    const freed = [...classes];
    if (freed.length === 0) return [];
    if (this.#freedAt.size > CLASSES_MAX) {
      this.#freedAt.clear();
      this.#unwatchedUntil = Math.max(this.#unwatchedUntil, this.#lastFreedAt);
    }
    this.#lastFreedAt = index;
    for (const name of freed) this.#freedAt.set(name, index);
    return this.#take((evaluation) => freed.some((name) => mayUse(evaluation, name)));
  }

  /** Removes and returns the evaluations blocked by plan conflicts, which wait for a timer and not for capacity. */
  conflicted(): Evaluation[] {
    return this.#take(({ TriggeredBy }) => TriggeredBy === "max-plan-attempts");
  }

  remove(evaluation: Evaluation): void {
    const key = jobKey(evaluation.Namespace, evaluation.JobID);
    if (this.#byJob.get(key)?.ID === evaluation.ID) this.#byJob.delete(key);
  }

  #missed(evaluation: Evaluation): boolean {
    const { SnapshotIndex, CreateIndex } = evaluation;
    const seen = SnapshotIndex || CreateIndex;
    if (this.#unwatchedUntil > seen) return true;
    if (this.#lastFreedAt <= seen) return false;
    for (const [name, index] of this.#freedAt) if (index > seen && mayUse(evaluation, name)) return true;
    return false;
  }

  #take(wanted: (evaluation: Evaluation) => boolean): Evaluation[] {
    const taken: Evaluation[] = [];
    for (const [key, evaluation] of this.#byJob) {
      if (!wanted(evaluation)) continue;
      this.#byJob.delete(key);
      taken.push(evaluation);
    }
    return taken;
  }
}

/**
 * Whether the evaluation might place allocations on nodes of this class. A class that the scheduler did not check
 * counts as eligible. System jobs wait for individual nodes, which may be of any class.
 */
function mayUse(evaluation: Evaluation, className: string): boolean {
  if (evaluation.Type === "system" || evaluation.Type === "sysbatch") return true;
  return evaluation.EscapedComputedClass || own(evaluation.ClassEligibility, className) !== false;
}
