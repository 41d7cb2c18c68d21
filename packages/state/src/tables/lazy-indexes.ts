/** A structure over the rows of a table, which the table keeps current. A row is deleted as it was when added. */
export interface Index<Row> {
  add(row: Row): void;
  delete(row: Row): void;
}

/** Builds an index of the given rows. The function's identity names the index, so define it once. */
export type IndexKind<Row, Kind extends Index<Row>> = (rows: Iterable<Row>) => Kind;

/** A table whose readers can ask for indexes. */
export interface Indexed<Row> {
  /** Valid until the next entry is applied. */
  indexed<Kind extends Index<Row>>(kind: IndexKind<Row, Kind>): Kind;
}

/** An index that nobody has read for this many changes is dropped, so that a burst of writes does not pay for it. */
const UNREAD_CHANGES_MAX = 20_000;

/**
 * The indexes that readers have asked of one table. Each is built on first use, so a replica that serves no lists has
 * none. They are no part of the replicated state: commands must not read them.
 */
export class LazyIndexes<Row> {
  readonly #table: ReadonlyMap<unknown, Row>;
  readonly #built = new Map<unknown, { readonly index: Index<Row>; unreadChanges: number }>();

  constructor(table: ReadonlyMap<unknown, Row>) {
    this.#table = table;
  }

  of<Kind extends Index<Row>>(kind: IndexKind<Row, Kind>): Kind {
    const built = this.#built.get(kind) ?? { index: kind(this.#table.values()), unreadChanges: 0 };
    built.unreadChanges = 0;
    this.#built.set(kind, built);
    return built.index as Kind;
  }

  /** Records that the row `before` has left the table, and that `after` has entered it. */
  replace(before: Row | undefined, after: Row | undefined): void {
    if (this.#built.size === 0) return;
    for (const [kind, built] of this.#built) {
      if (before !== undefined) built.index.delete(before);
      if (after !== undefined) built.index.add(after);
      built.unreadChanges += 1;
      if (built.unreadChanges > UNREAD_CHANGES_MAX) this.#built.delete(kind);
    }
  }
}
