// Which changes of names ext4 is sure to have committed.
//
// ext4 gathers all changes of metadata in one running transaction, and commits transactions in order. A sync of a
// directory commits the running one. A sync of a file commits only the one in which the file last changed, and for
// `fdatasync` only its creation, its length and its blocks count as changes. ext4's timer is left out.
import type { Inode } from "./inodes.ts";

export type SyncCall = "fsync" | "fdatasync";

interface Transaction {
  /** The position of its last change of a name. */
  end: number;
}

export class Journal {
  #running: Transaction = { end: 0 };
  #committed = 0;
  readonly #awaitedBy: Readonly<Record<SyncCall, WeakMap<Inode, Transaction>>> = {
    fsync: new WeakMap(),
    fdatasync: new WeakMap(),
  };

  /** The changes of names up to this position are committed. */
  get committed(): number {
    return this.#committed;
  }

  /** Returns the position of a new change of a name. */
  append(): number {
    return ++this.#running.end;
  }

  /** `changesLayout` is for the file's creation, length and blocks. */
  touch(inode: Inode, changesLayout: boolean): void {
    this.#awaitedBy.fsync.set(inode, this.#running);
    if (changesLayout) this.#awaitedBy.fdatasync.set(inode, this.#running);
  }

  sync(inode: Inode, call: SyncCall): void {
    const transaction = inode.isDirectory ? this.#running : this.#awaitedBy[call].get(inode);
    this.#committed = Math.max(this.#committed, transaction?.end ?? 0);
    // Any sync may commit more, by allocating delayed blocks. So later changes may be in another transaction.
    this.#running = { end: this.#running.end };
  }
}
