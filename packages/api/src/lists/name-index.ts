import type { Index, IndexKind } from "@steppe/state";
import { firstWhere, SortedRows } from "./sorted-rows.ts";

interface Entry<Row> {
  readonly name: string;
  /** Most names are those of one row, which then needs no collection. Undefined if no row has the name any more. */
  rows: Row | SortedRows<Row> | undefined;
}

interface Naming<Row> {
  /** Each name once. */
  namesOf(row: Row): Iterable<string>;
  /** The order of rows with the same name. */
  compare(a: Row, b: Row): number;
}

export function nameIndex<Row extends object>(naming: Naming<Row>): IndexKind<Row, NameIndex<Row>> {
  return (rows) => new NameIndex(rows, naming);
}

/** The distinct names of a table's rows, for a search by any part of a name. */
export class NameIndex<Row extends object> implements Index<Row> {
  readonly #naming: Naming<Row>;
  readonly #byName = new Map<string, Entry<Row>>();
  /** Keeps unused names for a while, because every change of a row deletes and adds it. */
  #entries: Entry<Row>[] = [];
  #unused = 0;
  /** The names in lower case and joined: one `indexOf` is much faster than one for each. A search adds the newest. */
  #text = "";
  /** Where each name ends in `#text`. */
  #ends: number[] = [];

  constructor(rows: Iterable<Row>, naming: Naming<Row>) {
    this.#naming = naming;
    for (const row of rows) this.add(row);
  }

  add(row: Row): void {
    for (const name of this.#naming.namesOf(row)) {
      const entry = this.#byName.get(name);
      if (entry === undefined) this.#insert({ name, rows: row });
      else if (entry.rows instanceof SortedRows) entry.rows.add(row);
      else if (entry.rows !== undefined) entry.rows = new SortedRows([entry.rows, row], this.#naming.compare);
      else {
        entry.rows = row;
        this.#unused -= 1;
      }
    }
  }

  delete(row: Row): void {
    for (const name of this.#naming.namesOf(row)) {
      const entry = this.#byName.get(name);
      if (entry?.rows instanceof SortedRows) entry.rows.delete(row);
      if (entry?.rows === undefined || (entry.rows instanceof SortedRows && !entry.rows.isEmpty)) continue;
      entry.rows = undefined;
      this.#unused += 1;
    }
    if (this.#unused > this.#entries.length / 2) this.#dropUnused();
  }

  /** Visits the names that contain `text` once they are in lower case, with its first position in each. */
  forEachWith(text: string, visit: (name: string, at: number) => void): void {
    const ends = this.#ends;
    for (const { name } of this.#entries.slice(ends.length)) {
      this.#text += name.toLowerCase();
      ends.push(this.#text.length);
    }
    for (let n = 0; n < ends.length; n++) {
      const at = this.#text.indexOf(text, ends[n - 1]);
      if (at < 0) return;
      if (at >= (ends[n] as number) && text !== "") n = firstWhere(ends, (end) => end > at, n);
      const { name, rows } = this.#entries[n] as Entry<Row>;
      if (rows !== undefined && at + text.length <= (ends[n] as number)) visit(name, at - (ends[n - 1] ?? 0));
    }
  }

  rowsNamed(name: string): Iterable<Row> {
    const rows = this.#byName.get(name)?.rows;
    return rows instanceof SortedRows ? rows.from() : rows === undefined ? [] : [rows];
  }

  #insert(entry: Entry<Row>): void {
    this.#byName.set(entry.name, entry);
    this.#entries.push(entry);
  }

  #dropUnused(): void {
    const used = this.#entries.filter(({ rows }) => rows !== undefined);
    this.#byName.clear();
    [this.#entries, this.#unused, this.#text, this.#ends] = [[], 0, "", []];
    for (const entry of used) this.#insert(entry);
  }
}
