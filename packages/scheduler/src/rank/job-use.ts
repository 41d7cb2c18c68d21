import type { SpreadValues } from "./spread-values.ts";

/**
 * Counts a job's allocations, across all groups, for each value of a node attribute. Job-level spread blocks use these
 * counts, so that groups with one allocation each do not all land on the same value.
 */
export class JobUse {
  readonly values: SpreadValues;
  /** The attribute value of each placement, in order. `Spreads.catchUp` replays this log. */
  readonly changes: number[] = [];
  readonly #counts: Map<number, number> = new Map();

  /** `slots` holds the node of each allocation of the job that keeps running. */
  constructor(values: SpreadValues, slots: Iterable<number>) {
    this.values = values;
    for (const slot of slots) if (slot >= 0) this.#count(values.of(slot));
  }

  of(value: number): number {
    return this.#counts.get(value) ?? 0;
  }

  add(slot: number): void {
    const value = this.values.of(slot);
    this.#count(value);
    this.changes.push(value);
  }

  #count(value: number): void {
    this.#counts.set(value, this.of(value) + 1);
  }
}
