/**
 * How many allocations of a group hold each name index. The count is nearly always 0 or 1, so it is stored as a bit. It
 * is 2 only while a canary runs beside the allocation that it will replace.
 */
export class NameCounts {
  /** A bitset of the indexes with at least one holder, `BITS` indexes per element. */
  readonly #held: number[] = [];
  /** By name index: the number of holders beyond the first, or of all holders for indexes from `DENSE_MAX` on. */
  #more: Map<number, number> | undefined = undefined;

  get(index: number): number {
    const more = this.#more?.get(index) ?? 0;
    if (index >= DENSE_MAX) return more;
    return (((this.#held[Math.floor(index / BITS)] ?? 0) >> (index % BITS)) & 1) + more;
  }

  add(index: number): void {
    if (index >= DENSE_MAX || this.get(index) > 0) {
      this.#more ??= new Map();
      this.#more.set(index, (this.#more.get(index) ?? 0) + 1);
      return;
    }
    const at = Math.floor(index / BITS);
    while (this.#held.length <= at) this.#held.push(0);
    this.#held[at] = (this.#held[at] as number) | (1 << (index % BITS));
  }

  remove(index: number): void {
    const more = this.#more?.get(index) ?? 0;
    if (more > 1) this.#more?.set(index, more - 1);
    else if (more === 1) this.#more?.delete(index);
    else if (index < DENSE_MAX && this.get(index) > 0) {
      const at = Math.floor(index / BITS);
      this.#held[at] = (this.#held[at] as number) & ~(1 << (index % BITS));
    }
    if (this.#more?.size === 0) this.#more = undefined;
  }
}

/** The bits that fit a small integer (Smi) on every build of V8. */
const BITS = 30;

/** Far above any group's count. Higher indexes go into a map, so that a plan cannot force a huge bitset. */
const DENSE_MAX = 2 ** 24;
