import type { Scratch } from "../scratch.ts";
import { NodeHeap, slotColumns } from "./node-heap.ts";

/** Orders slots by score. Callers supply the sum and the count of a slot's partial scores; its score is their mean. */
export interface Ranking {
  readonly size: number;
  /** The slot with the highest score, or -1 if the ranking is empty. */
  readonly best: number;
  has(slot: number): boolean;
  scoreOf(slot: number): number;
  /** The `count` best slots, best first. */
  top(count: number): number[];
  /**
   * Adds the first `length` slots without ordering them. None may be ranked yet. `sums` and `counts` are parallel to
   * `slots`. Call `order` after the last `append`, before any other method.
   */
  append(slots: Int32Array, length: number, sums: Float64Array, counts: Uint8Array): void;
  order(): void;
  /** Adds a slot or updates its score. */
  set(slot: number, sum: number, count: number): void;
  remove(slot: number): void;
}

/** The ranking for groups without spread blocks, where a placement changes the score of one slot only. */
export class PlainRanking implements Ranking {
  readonly #heap: NodeHeap;

  constructor(slots: number, seed: number, scratch: Scratch) {
    this.#heap = new NodeHeap(slots, seed, slotColumns(slots, scratch), scratch);
  }

  get size(): number {
    return this.#heap.size;
  }

  get best(): number {
    return this.#heap.best;
  }

  has(slot: number): boolean {
    return this.#heap.has(slot);
  }

  scoreOf(slot: number): number {
    return this.#heap.scoreOf(slot);
  }

  top(count: number): number[] {
    return this.#heap.top(count);
  }

  append(slots: Int32Array, length: number, sums: Float64Array, counts: Uint8Array): void {
    const heap = this.#heap;
    for (let i = 0; i < length; i++) heap.append(slots[i] as number, (sums[i] as number) / (counts[i] as number));
  }

  order(): void {
    this.#heap.order();
  }

  set(slot: number, sum: number, count: number): void {
    this.#heap.set(slot, sum / count);
  }

  remove(slot: number): void {
    this.#heap.remove(slot);
  }
}
