/** Keeps the `limit` smallest items, without sorting all the others. */
export class SmallestItems<T> {
  readonly #limit: number;
  readonly #compare: (a: T, b: T) => number;
  #items: T[] = [];
  /** The cutoff: items that sort after this one cannot be in the result. Undefined until the limit is reached. */
  #last: T | undefined;

  constructor(limit: number, compare: (a: T, b: T) => number) {
    this.#limit = limit;
    this.#compare = compare;
  }

  isBeyond(item: T): boolean {
    return this.#last !== undefined && this.#compare(item, this.#last) > 0;
  }

  add(item: T): void {
    // Sort and trim only occasionally, to keep the cost per item low.
    if (this.#items.push(item) >= 2 * this.#limit + 64) this.#cut();
  }

  sorted(): T[] {
    this.#cut();
    return this.#items;
  }

  #cut(): void {
    this.#items.sort(this.#compare);
    if (this.#items.length < this.#limit) return;
    this.#items.length = this.#limit;
    this.#last = this.#items.at(-1);
  }
}
