import type { Index } from "@steppe/state";
import { type Sorted, SortedRows } from "./sorted-rows.ts";

/** The number of characters by which rows are grouped. */
export const INITIALS = 2;

const keyOf = (name: string): number => name.charCodeAt(0) * 2 ** 16 + name.charCodeAt(1);

/**
 * Rows grouped by the first characters of their names. For random IDs, one cheap pass then does the work of the first
 * eight splits of `SortedRows`, which for a million rows would stall the server.
 */
export class ByInitials<Row> implements Index<Row> {
  readonly #nameOf: (row: Row) => string;
  readonly #compare: (a: Row, b: Row) => number;
  readonly #groups = new Map<number, SortedRows<Row>>();

  constructor(rows: Iterable<Row>, nameOf: (row: Row) => string, compare: (a: Row, b: Row) => number) {
    this.#nameOf = nameOf;
    this.#compare = compare;
    for (const [key, group] of Map.groupBy(rows, (row) => keyOf(nameOf(row)))) {
      this.#groups.set(key, new SortedRows(group, compare));
    }
  }

  add(row: Row): void {
    const key = keyOf(this.#nameOf(row));
    const group = this.#groups.get(key);
    if (group === undefined) this.#groups.set(key, new SortedRows([row], this.#compare));
    else group.add(row);
  }

  delete(row: Row): void {
    const key = keyOf(this.#nameOf(row));
    const group = this.#groups.get(key);
    group?.delete(row);
    if (group?.isEmpty) this.#groups.delete(key);
  }

  /** The rows whose names begin like `prefix`, which has at least `INITIALS` characters. */
  around(prefix: string): Sorted<Row> {
    return this.#groups.get(keyOf(prefix)) ?? { from: () => [] };
  }
}
