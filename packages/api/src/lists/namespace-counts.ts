import type { Index, IndexKind } from "@steppe/state";

interface Row {
  readonly Namespace: string;
}

export const namespaceCounts: IndexKind<Row, NamespaceCounts> = (rows) => new NamespaceCounts(rows);

/** The number of a table's rows in each namespace. */
class NamespaceCounts implements Index<Row> {
  readonly #counts = new Map<string, number>();

  constructor(rows: Iterable<Row>) {
    for (const row of rows) this.add(row);
  }

  add({ Namespace }: Row): void {
    this.#counts.set(Namespace, (this.#counts.get(Namespace) ?? 0) + 1);
  }

  delete({ Namespace }: Row): void {
    const count = this.#counts.get(Namespace) ?? 0;
    if (count > 1) this.#counts.set(Namespace, count - 1);
    else this.#counts.delete(Namespace);
  }

  sum(isCounted: (namespace: string) => boolean): number {
    return [...this.#counts].reduce((sum, [namespace, count]) => (isCounted(namespace) ? sum + count : sum), 0);
  }
}
