// Models ext4's journal, to determine which name changes (creations, renames, removals) ext4 must have committed.
//
// ext4 collects all metadata changes in one running transaction, and commits transactions in order. Syncing a directory
// commits the running transaction. Syncing a file commits only up to the transaction in which the file last changed,
// and for `fdatasync` only its creation, length and blocks count as changes. ext4's periodic commit is not modelled,
// nor is its early writeback of a file that replaces another. The model keeps more than ext4 in one known case: an
// overwrite counts as a change even within the same clock tick as the last one.
import type { Inode } from "./inodes.ts";

export type SyncCall = "fsync" | "fdatasync";

/**
 * `layout` is a file's creation or truncation. `growth` is a write that adds length or blocks, whose allocation ext4
 * delays. `attributes` is any other change.
 */
type Aspect = "layout" | "growth" | "attributes";

interface Transaction {
  /**
   * The position of the transaction's last name change (creation, rename or removal), in the sequence of all name
   * changes.
   */
  end: number;
}

export class Journal {
  #running: Transaction = { end: 0 };
  #committed = 0;
  readonly #lastChanges = new WeakMap<Inode, Partial<Record<Aspect, Transaction>>>();

  /** The name changes up to this position are committed. */
  get committed(): number {
    return this.#committed;
  }

  /** Adds a name change to the running transaction, and returns its position. */
  append(): number {
    return ++this.#running.end;
  }

  touch(inode: Inode, aspect: Aspect): void {
    this.#lastChanges.set(inode, {
      ...this.#lastChanges.get(inode),
      attributes: this.#running,
      [aspect]: this.#running,
    });
  }

  /**
   * Forgets the file's last appending write, because appended data that is truncated again may never have reached the
   * journal.
   */
  cancelGrowth(inode: Inode): void {
    delete this.#lastChanges.get(inode)?.growth;
  }

  sync(inode: Inode, call: SyncCall): void {
    const { layout, growth, attributes } = this.#lastChanges.get(inode) ?? {};
    const ofFile = call === "fsync" ? [attributes] : [layout, growth];
    const awaited = inode.isDirectory ? [this.#running] : ofFile;
    this.#committed = Math.max(this.#committed, ...awaited.map((it) => it?.end ?? 0));
    // On ext4, any sync may commit the running transaction, so later changes may belong to a new transaction. The model
    // assumes the worst: they do, and the old transaction is committed only if the rules above say so.
    this.#running = { end: this.#running.end };
  }
}
