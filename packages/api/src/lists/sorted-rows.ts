import { compareText } from "@steppe/model";
import type { Index } from "@steppe/state";

type Test<Row> = (row: Row) => boolean;

/** Rows in an order, which can be read from any point. */
export interface Sorted<Row> {
  /**
   * Yields from the first row that satisfies `isReached`, which must hold for all that follow in that direction. Without
   * it, yields all. Finish or abandon the iteration before any other use of these rows.
   */
  from(isReached?: Test<Row>, isDescending?: boolean): Iterable<Row>;
}

/** Its rows sort after those of all earlier chunks. Except in the first chunk, the least row is always the first. */
interface Chunk<Row> {
  rows: Row[];
  isSorted: boolean;
}

/** The most rows in a sorted chunk. */
const CHUNK_ROWS = 128;
/** A chunk is split at the median of this many rows. */
const SAMPLE_ROWS = 15;

/**
 * A set of rows that is sorted only where it is read, by the steps of quicksort. The first read takes about as long as a
 * scan, where sorting a million rows would stall the server for seconds. No two rows may compare as equal.
 */
export class SortedRows<Row> implements Sorted<Row>, Index<Row> {
  readonly #compare: (a: Row, b: Row) => number;
  /** Only a sole chunk may be empty. */
  readonly #chunks: Chunk<Row>[];

  constructor(rows: Iterable<Row>, compare: (a: Row, b: Row) => number) {
    this.#compare = compare;
    this.#chunks = [{ rows: [...rows], isSorted: false }];
  }

  get isEmpty(): boolean {
    return this.#chunk(0).rows.length === 0;
  }

  add(row: Row): void {
    const isAfter = (it: Row) => this.#compare(it, row) > 0;
    const chunk = this.#chunk(this.#lastNotAfter(isAfter));
    chunk.isSorted &&= chunk.rows.length < CHUNK_ROWS;
    if (chunk.isSorted) chunk.rows.splice(firstWhere(chunk.rows, isAfter), 0, row);
    else chunk.rows.push(row);
  }

  delete(row: Row): void {
    const at = this.#sortAround((it) => this.#compare(it, row) > 0);
    const { rows } = this.#chunk(at);
    const place = rows.indexOf(row);
    if (place >= 0) rows.splice(place, 1);
    if (rows.length === 0 && this.#chunks.length > 1) this.#chunks.splice(at, 1);
  }

  *from(isReached: Test<Row> = () => true, isDescending = false): Generator<Row> {
    const isAfter = isDescending ? (row: Row) => !isReached(row) : isReached;
    let at = this.#sortAround(isAfter);
    let { rows } = this.#chunk(at);
    const border = firstWhere(rows, isAfter);
    if (isDescending) {
      for (let i = border - 1; i >= 0; i--) yield rows[i] as Row;
      while (--at >= 0) {
        while (!this.#sortOrSplit(at)) at++;
        ({ rows } = this.#chunk(at));
        for (let i = rows.length - 1; i >= 0; i--) yield rows[i] as Row;
      }
    } else {
      for (let i = border; i < rows.length; i++) yield rows[i] as Row;
      while (++at < this.#chunks.length) {
        while (!this.#sortOrSplit(at));
        ({ rows } = this.#chunk(at));
        for (let i = 0; i < rows.length; i++) yield rows[i] as Row;
      }
    }
  }

  #chunk(at: number): Chunk<Row> {
    return this.#chunks[at] as Chunk<Row>;
  }

  /** The position of the chunk in which, or at whose end, `isAfter` begins to hold. */
  #lastNotAfter(isAfter: Test<Row>): number {
    return firstWhere(this.#chunks, ({ rows }) => isAfter(rows[0] as Row), 1) - 1;
  }

  /** Like `#lastNotAfter`, and that chunk is sorted. */
  #sortAround(isAfter: Test<Row>): number {
    let at = this.#lastNotAfter(isAfter);
    while (!this.#sortOrSplit(at)) if (!isAfter(this.#chunk(at + 1).rows[0] as Row)) at++;
    return at;
  }

  /** Sorts a small chunk and returns true, or splits a large one in two. */
  #sortOrSplit(at: number): boolean {
    const chunk = this.#chunk(at);
    const { rows } = chunk;
    if (rows.length <= CHUNK_ROWS) {
      if (!chunk.isSorted) rows.sort(this.#compare);
      chunk.isSorted = true;
      return true;
    }
    const stride = Math.floor(rows.length / SAMPLE_ROWS);
    const sample = Array.from({ length: SAMPLE_ROWS }, (_, n) => rows[n * stride] as Row).sort(this.#compare);
    const pivot = sample[SAMPLE_ROWS >> 1] as Row;
    const low: Row[] = [];
    const high = [pivot];
    for (const row of rows) if (row !== pivot) (this.#compare(row, pivot) < 0 ? low : high).push(row);
    chunk.rows = low;
    this.#chunks.splice(at + 1, 0, { rows: high, isSorted: false });
    return false;
  }
}

/** Binary search for the first item that satisfies `test`; the length if there is none. */
export function firstWhere<T>(items: readonly T[], test: Test<T>, from = 0): number {
  let low = from;
  for (let high = items.length; low < high; ) {
    const middle = (low + high) >>> 1;
    if (test(items[middle] as T)) high = middle;
    else low = middle + 1;
  }
  return low;
}

/** A stretch of sorted rows: negative for a row before it, 0 for one in it, and positive for one after it. */
export type Range<Row> = (row: Row) => number;

/** Only the rows in the ranges, which must be in ascending order. */
export function within<Row>(sorted: Sorted<Row>, ranges: readonly Range<Row>[]): Sorted<Row> {
  return {
    *from(isReached = () => true, isDescending = false) {
      const direction = isDescending ? -1 : 1;
      for (const range of isDescending ? ranges.toReversed() : ranges) {
        for (const row of sorted.from((it) => direction * range(it) >= 0 && isReached(it), isDescending)) {
          if (range(row) !== 0) break;
          yield row;
        }
      }
    },
  };
}

/** The range of the texts that have a prefix. */
export function comparePrefix(text: string, prefix: string): number {
  return prefix === "" || text.startsWith(prefix) ? 0 : compareText(text, prefix);
}
