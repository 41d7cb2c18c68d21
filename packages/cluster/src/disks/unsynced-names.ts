// The creations, renames and removals that were not synced, in their order, and how to undo them.
//
// These strict rules decide what survives a `power-loss` fault without the `ext4` option:
// 1. Syncing a directory syncs the changes of its entries.
// 2. Syncing a file or directory also syncs its own name, and those of the directories above it, as far as ext4 does.
//    POSIX does not promise that, but correct programs rely on it.
// 3. A rename is undone whole or not at all.
// 4. Syncing a change also syncs the earlier changes that it depends on, so that the changes that remain unsynced can
//    be undone, newest first.
import {
  chmodSync,
  closeSync,
  copyFileSync,
  fstatSync,
  lchownSync,
  mkdirSync,
  renameSync,
  rmSync,
  symlinkSync,
} from "node:fs";
import {
  type Entry,
  fileAt,
  fileOf,
  type Inode,
  type Inodes,
  isExempt,
  lineageOf,
  moveEntry,
  openEntry,
} from "./inodes.ts";
import { link, setTimes } from "./linux.ts";

/** A creation has no `from`, and a removal no `to`. */
export interface NameChange {
  readonly inode: Inode;
  readonly from?: Entry | undefined;
  readonly to?: Entry | undefined;
  /** The inode that a rename overwrote at `to`. */
  readonly replaced?: Inode | undefined;
  /** The change's position in the sequence of all name changes, which `Journal` (a model of ext4's journal) counts. */
  readonly position: number;
}

/**
 * Beyond this limit the oldest changes count as synced, because each change holds a file descriptor open, and may keep
 * a removed file on disk.
 */
const CHANGES_MAX = 20_000;

export class UnsyncedNames {
  readonly #inodes: Inodes;
  #changes: NameChange[] = [];

  constructor(inodes: Inodes) {
    this.#inodes = inodes;
  }

  get count(): number {
    return this.#changes.length;
  }

  /** Records a change that has already been applied to the real disk. */
  add(change: NameChange): void {
    const { inode, from, to, replaced } = change;
    if (replaced !== undefined) moveEntry(replaced, to, undefined);
    moveEntry(inode, from, to);
    for (const held of heldBy(change)) held.references++;
    inode.unsyncedNames++;
    this.#changes.push(change);
    if (isExempt(inode) || isExempt(from?.directory)) this.sync(inode);
    if (this.count > CHANGES_MAX) this.syncOldest(1);
  }

  syncOldest(count: number): void {
    for (const change of this.#changes.splice(0, count)) this.#forget(change);
  }

  /**
   * Handles a sync of the inode `synced`: makes the name changes that it depends on durable, by the rules at the top of
   * this file. Changes with a `position` above `committed`, which ext4 would not have committed yet, stay unsynced.
   */
  sync(synced: Inode, committed = Infinity): void {
    const named = new Set(lineageOf(synced));
    if (!synced.isDirectory && [...named].every(({ unsyncedNames }) => unsyncedNames === 0)) return;
    const [directories, places] = [new Set([synced]), new Set<string>()];
    const placeOf = ({ directory, name }: Entry): string => `${directory.id}/${name}`;
    const left: NameChange[] = [];
    for (const change of this.#changes.reverse()) {
      const { inode, from, to, replaced } = change;
      const entries = [from, to].filter((it) => it !== undefined);
      const isNeeded =
        named.has(inode) || entries.some((it) => directories.has(it.directory) || places.has(placeOf(it)));
      if (!isNeeded || change.position > committed) {
        left.push(change);
        continue;
      }
      for (const it of entries) places.add(placeOf(it));
      for (const it of [inode, ...entries.flatMap(({ directory }) => lineageOf(directory))]) named.add(it);
      // Only an empty directory can be removed or replaced, so the changes that emptied it are synced too.
      directories.add((to === undefined ? inode : replaced) ?? synced);
      this.#forget(change);
    }
    this.#changes = left.reverse();
  }

  /**
   * Undoes the changes whose `position` is above this one, newest first. Afterwards, only the `entries` of their inodes
   * may be used.
   */
  undoAfter(position: number): void {
    const kept = this.#changes.findLastIndex((it) => it.position <= position) + 1;
    for (const change of this.#changes.splice(kept).reverse()) {
      try {
        undo(change);
      } catch (error) {
        // A program outside the mount, such as a step of the scenario, may have changed the real disk.
        if (!["ENOENT", "EEXIST", "ENOTEMPTY"].includes((error as NodeJS.ErrnoException).code ?? "")) throw error;
      }
    }
  }

  #forget(change: NameChange): void {
    change.inode.unsyncedNames--;
    for (const held of heldBy(change)) this.#inodes.release(held);
  }
}

function heldBy({ inode, from, to, replaced }: NameChange): Inode[] {
  return [inode, from?.directory, to?.directory, replaced].filter((it) => it !== undefined);
}

function undo({ inode, from, to, replaced }: NameChange): void {
  if (from !== undefined && to !== undefined) renameSync(fileAt(to), fileAt(from));
  else if (to !== undefined) rmSync(fileAt(to), { recursive: true, force: true });
  else if (from !== undefined) restore(inode, from);
  moveEntry(inode, to, from);
  if (replaced !== undefined && to !== undefined) restore(replaced, to);
}

function restore(inode: Inode, entry: Entry): void {
  if (!inode.isDirectory && fstatSync(inode.fd).nlink > 0) link(fileOf(inode), fileAt(entry));
  else recreate(inode, entry);
  moveEntry(inode, undefined, entry);
}

/**
 * Restores an unlinked inode as a copy, since it cannot be linked again. Skips sockets and FIFOs, which hold no data.
 */
function recreate(inode: Inode, entry: Entry): void {
  const [stats, file, removedFd] = [fstatSync(inode.fd, { bigint: true }), fileAt(entry), inode.fd];
  if (inode.linkTarget !== undefined) symlinkSync(inode.linkTarget, file);
  else if (stats.isDirectory()) mkdirSync(file);
  else if (stats.isFile()) copyFileSync(fileOf(inode), file);
  else return;
  lchownSync(file, Number(stats.uid), Number(stats.gid));
  if (inode.linkTarget === undefined) chmodSync(file, Number(stats.mode));
  inode.fd = openEntry(entry);
  closeSync(removedFd);
  setTimes(fileOf(inode), stats);
}
