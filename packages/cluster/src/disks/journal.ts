// Which changes of names ext4 is sure to have committed.
//
// ext4 gathers all changes of metadata in one running transaction, and commits transactions in order. A sync of a
// directory commits the running one. A sync of a file commits only the one in which the file last changed, and for
// `fdatasync` only its creation, its length and its blocks count as changes. ext4's timer is left out.
import type { Inode } from "./inodes.ts";

export type SyncCall = "fsync" | "fdatasync";

/**
 * `layout` is a file's creation or truncation. `growth` is a write that adds length or blocks, which ext4 delays.
 * `attributes` is any other change.
 */
type Aspect = "layout" | "growth" | "attributes";

interface Transaction {
  /** The position of its last change of a name. */
  end: number;
}

export class Journal {
  #running: Transaction = { end: 0 };
  #committed = 0;
  readonly #lastChanges = new WeakMap<Inode, Partial<Record<Aspect, Transaction>>>();

  /** The changes of names up to this position are committed. */
  get committed(): number {
    return this.#committed;
  }

  /** Returns the position of a new change of a name. */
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

  /** Appended data that is cut off again may never have reached the journal. */
  cancelGrowth(inode: Inode): void {
    delete this.#lastChanges.get(inode)?.growth;
  }

  sync(inode: Inode, call: SyncCall): void {
    const { layout, growth, attributes } = this.#lastChanges.get(inode) ?? {};
    const ofFile = call === "fsync" ? [attributes] : [layout, growth];
    const awaited = inode.isDirectory ? [this.#running] : ofFile;
    this.#committed = Math.max(this.#committed, ...awaited.map((it) => it?.end ?? 0));
    // Any sync may commit more, by allocating delayed blocks. So later changes may be in another transaction.
    this.#running = { end: this.#running.end };
  }
}
