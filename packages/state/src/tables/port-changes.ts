/** The integers per cell, adjacent for cache locality: `place + 1` (so that 0 marks an empty cell), port and count. */
const CELL = 3;

/** The initial number of cells, allocated at the first change. */
const CELLS_MIN = 256;

/**
 * Counters by `place` (the key of a node's address) and port, 0 by default. One open-addressing hash table, because a
 * plan that spreads over many nodes would otherwise allocate a small `Map` for each node.
 */
export class PortChanges {
  /** The array may be longer than the table, whose size is given by `#mask`. */
  #cells: Int32Array = new Int32Array(0);
  readonly #column: (length: number) => Int32Array;
  /** The number of cells, a power of two, minus 1. */
  #mask = -1;
  #used = 0;

  /** `column` allocates a zeroed array of at least `length` elements. */
  constructor(column: (length: number) => Int32Array = (length) => new Int32Array(length)) {
    this.#column = column;
  }

  get(place: number, port: number): number {
    if (this.#used === 0) return 0;
    return this.#cells[this.#find(place + 1, port) + 2] as number;
  }

  add(place: number, port: number, by: number): void {
    const at = this.#claim(place, port);
    this.#cells[at + 2] = (this.#cells[at + 2] as number) + by;
  }

  /** Increments the counter if the port is free, given its `holders` in the state. Returns whether it was free. */
  addWhere(place: number, port: number, holders: number): boolean {
    const at = this.#claim(place, port);
    const count = this.#cells[at + 2] as number;
    if (count + holders > 0) return false;
    this.#cells[at + 2] = count + 1;
    return true;
  }

  /** Returns the offset of the key's cell, inserting the key if it is absent. */
  #claim(place: number, port: number): number {
    if (2 * this.#used > this.#mask) this.#grow();
    const at = this.#find(place + 1, port);
    if (this.#cells[at] === 0) {
      this.#cells[at] = place + 1;
      this.#cells[at + 1] = port;
      this.#used += 1;
    }
    return at;
  }

  /** Returns the offset of the key's cell, or of the empty cell where the key would go. */
  #find(key: number, port: number): number {
    const cells = this.#cells;
    let hash = Math.imul(key, 0x85ebca6b) ^ Math.imul(port, 0xc2b2ae35);
    hash ^= hash >>> 15;
    for (let at = hash & this.#mask; ; at = (at + 1) & this.#mask) {
      const cell = at * CELL;
      if (cells[cell] === 0 || (cells[cell] === key && cells[cell + 1] === port)) return cell;
    }
  }

  #grow(): void {
    const before = this.#cells;
    const end = CELL * (this.#mask + 1);
    const cells = Math.max(CELLS_MIN, 4 * (this.#mask + 1));
    this.#cells = this.#column(cells * CELL);
    this.#mask = cells - 1;
    for (let from = 0; from < end; from += CELL) {
      if (before[from] === 0) continue;
      const to = this.#find(before[from] as number, before[from + 1] as number);
      this.#cells.set(before.subarray(from, from + CELL), to);
    }
  }
}
