/** Smaller heaps are not worth compacting. */
const COMPACT_MIN = 1_024;

/**
 * A binary heap with lazy deletion. `before(a, b)` means that `a` is popped first; ties are in any order. An item that
 * fails `isValid` is dropped when it reaches the top. A timer for a distant date may take a year to get there, so
 * invalid items are also dropped whenever the heap has doubled in size.
 */
export class Heap<T> {
  #items: T[] = [];
  readonly #before: (a: T, b: T) => boolean;
  readonly #isValid: (item: T) => boolean;
  #compactAt = COMPACT_MIN;

  constructor(before: (a: T, b: T) => boolean, isValid: (item: T) => boolean) {
    this.#before = before;
    this.#isValid = isValid;
  }

  /** The first valid item. */
  peek(): T | undefined {
    while (this.#items.length > 0 && !this.#isValid(this.#items[0] as T)) this.pop();
    return this.#items[0];
  }

  push(item: T): void {
    if (this.#items.length >= this.#compactAt) this.#compact();
    this.#insert(item);
  }

  /** Removes the item that `peek` returned. */
  pop(): void {
    const last = this.#items.pop();
    if (this.#items.length > 0) this.#sink(last as T);
  }

  #compact(): void {
    const valid = this.#items.filter(this.#isValid);
    this.#items = [];
    for (const item of valid) this.#insert(item);
    this.#compactAt = Math.max(COMPACT_MIN, 2 * valid.length);
  }

  #insert(item: T): void {
    const items = this.#items;
    let at = items.length;
    while (at > 0) {
      const parent = (at - 1) >> 1;
      if (!this.#before(item, items[parent] as T)) break;
      items[at] = items[parent] as T;
      at = parent;
    }
    items[at] = item;
  }

  #sink(item: T): void {
    const items = this.#items;
    let at = 0;
    for (let child = 1; child < items.length; child = 2 * at + 1) {
      if (child + 1 < items.length && this.#before(items[child + 1] as T, items[child] as T)) child += 1;
      if (!this.#before(items[child] as T, item)) break;
      items[at] = items[child] as T;
      at = child;
    }
    items[at] = item;
  }
}
