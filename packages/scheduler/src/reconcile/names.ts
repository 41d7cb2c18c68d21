/** Hands out the indexes of allocation names, `job.group[i]`: each once, the lowest first. */
export class NameIndexes {
  /** Every index below `#lowest` is also taken, whether or not it is in this set. */
  readonly #taken: Set<number>;
  #lowest = 0;

  constructor(taken: Iterable<number>) {
    this.#taken = new Set(taken);
  }

  /** Takes `index` if it is free, or else the lowest free index. */
  prefer(index: number): number {
    if (index < this.#lowest || this.#taken.has(index)) return this.lowest();
    this.#taken.add(index);
    return index;
  }

  lowest(): number {
    while (this.#taken.has(this.#lowest)) this.#lowest += 1;
    return this.#lowest++;
  }
}
