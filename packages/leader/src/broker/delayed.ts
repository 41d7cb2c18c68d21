import type { Evaluation } from "@steppe/proto";
import { Heap } from "../heap.ts";

/** The earliest time at which the evaluation may be processed, in Unix nanoseconds; 0 means immediately. */
export function notBeforeNs(evaluation: Evaluation): number {
  if (evaluation.WaitUntil > 0) return evaluation.WaitUntil;
  return evaluation.Wait > 0 ? evaluation.CreateTime + evaluation.Wait : 0;
}

/** Evaluations that must wait until a later wall-clock time. */
export class DelayedEvaluations {
  readonly #byId: Map<string, Evaluation> = new Map();
  readonly #heap: Heap<Evaluation> = new Heap(
    (a, b) => notBeforeNs(a) < notBeforeNs(b),
    (it) => this.#byId.get(it.ID) === it,
  );

  get size(): number {
    return this.#byId.size;
  }

  add(evaluation: Evaluation): void {
    if (this.#byId.has(evaluation.ID)) return;
    this.#byId.set(evaluation.ID, evaluation);
    this.#heap.push(evaluation);
  }

  remove(id: string): void {
    this.#byId.delete(id);
  }

  /** Removes and returns the evaluations that are due at `wallNs`. */
  takeDue(wallNs: number): Evaluation[] {
    const due: Evaluation[] = [];
    for (let next = this.#heap.peek(); next !== undefined && notBeforeNs(next) <= wallNs; next = this.#heap.peek()) {
      this.#heap.pop();
      this.#byId.delete(next.ID);
      due.push(next);
    }
    return due;
  }

  nextDueNs(): number {
    const next = this.#heap.peek();
    return next === undefined ? Number.POSITIVE_INFINITY : notBeforeNs(next);
  }
}
