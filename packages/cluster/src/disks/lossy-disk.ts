// A disk that can lose power. Every change goes straight to the real disk, where programs outside the mount see it, and
// an undo record is kept until the change is synced. A sync therefore only discards undo records, and a power loss
// applies the remaining records. Permissions, owners and times are never undone.
//
// LazyFS holds writes back in a cache instead. With an undo log, reads need no merging.
import { fstatSync, ftruncateSync, readSync, renameSync, rmdirSync, unlinkSync, writeSync } from "node:fs";
import { isDeepStrictEqual } from "node:util";
import { unlessMissing } from "@steppe/runtime/unless-missing";
import { type Disk, type FileDamage, type LastWrite, NODE_RECORDS, type PowerLossOptions } from "./disks.ts";
import { FailedBlocks } from "./failed-blocks.ts";
import { Impairments } from "./impairments.ts";
import { dataFdOf, type Entry, fail, fileAt, fileOf, type Inode, Inodes, isExempt, pathOf } from "./inodes.ts";
import { Journal, type SyncCall } from "./journal.ts";
import { link, nextHole, setTimes } from "./linux.ts";
import { allocationOf, isOfSteppe, placeOf } from "./ownership.ts";
import { type Random, seeded } from "./random.ts";
import { blockEndOf, UnsyncedData } from "./unsynced-data.ts";
import { type NameChange, UnsyncedNames } from "./unsynced-names.ts";

/** A file after its unsynced data was undone. `paths` and `size` are from before the power loss. */
interface LostData {
  readonly inode: Inode;
  readonly paths: readonly string[];
  readonly size: number;
  readonly bytes: number;
}

export class LossyDisk {
  readonly inodes: Inodes;
  readonly impairments: Impairments;
  readonly #disk: Disk;
  readonly #names: UnsyncedNames;
  readonly #journal = new Journal();
  /** The last write of a task or Compose service, by allocation ID. The key is undefined in a volume. */
  readonly #lastWrites = new Map<string | undefined, { readonly path: string; readonly timeMs: number }>();

  /** `rootFd` is a descriptor of the real directory under the mount. */
  constructor(disk: Disk, rootFd: number) {
    this.#disk = disk;
    this.impairments = new Impairments(disk);
    this.inodes = new Inodes(rootFd, disk.isNode ? NODE_RECORDS : undefined);
    this.#names = new UnsyncedNames(this.inodes);
  }

  get lastWrites(): LastWrite[] {
    return [...this.#lastWrites].map(([allocation, { path, timeMs }]) => ({
      ...placeOf(this.#disk, path),
      allocation,
      time: new Date(timeMs).toISOString(),
    }));
  }

  /** Calls `make` with the real path to create the file, and records the creation so that a power loss can undo it. */
  create(to: Entry, make: (file: Buffer) => void): void {
    make(fileAt(to));
    this.#holding(to, (inode) => {
      // A new directory does not count as a task's write in `#lastWrites`, because the node agent creates the tasks'
      // directories.
      if (!inode.isDirectory) this.#noteWrite(inode);
      this.#journal.touch(inode, "layout");
      this.#changeName({ inode, to });
    });
  }

  link(inode: Inode, to: Entry): void {
    link(fileOf(inode), fileAt(to));
    this.#changeName({ inode, to });
    this.#noteWrite(inode);
  }

  remove(from: Entry): void {
    this.#holding(from, (inode) => {
      (inode.isDirectory ? rmdirSync : unlinkSync)(fileAt(from));
      this.#changeName({ inode, from });
    });
  }

  rename(from: Entry, to: Entry): void {
    const [replaced] = unlessMissing(() => this.inodes.lookUp(to)) ?? [];
    try {
      this.#holding(from, (inode) => {
        renameSync(fileAt(from), fileAt(to));
        // Decide by the old name whether Steppe or a service wrote the file, because the node agent renames templates
        // and artifacts into the tasks' directories.
        this.#noteWrite(inode);
        if (replaced !== undefined) replaced.isOfSteppe = inode.isOfSteppe;
        this.#changeName({ inode, from, to, replaced });
      });
    } finally {
      if (replaced !== undefined) this.inodes.release(replaced);
    }
  }

  read(inode: Inode, position: number, buffer: Buffer): Buffer {
    if (this.impairments.fails("read", inode.entries[0])) fail("EIO");
    return buffer.subarray(0, readSync(dataFdOf(inode), buffer, 0, buffer.length, position));
  }

  /** Returns the number of bytes written, which may be a short write on a full disk. */
  write(inode: Inode, position: number, whole: Buffer): number {
    if (this.impairments.fails("write", inode.entries[0])) fail("EIO");
    const data = whole.subarray(0, this.#roomFor(inode, position, whole.length));
    if (data.length === 0) fail("ENOSPC");
    this.#preserve(inode, position, position + data.length);
    const before = fstatSync(inode.fd);
    const length = writeSync(dataFdOf(inode), data, 0, data.length, position);
    const hasGrown = position + length > before.size || fstatSync(inode.fd).blocks > before.blocks;
    this.#journal.touch(inode, hasGrown ? "growth" : "attributes");
    this.#noteWrite(inode);
    return length;
  }

  reserve(inode: Inode, position: number, length: number): void {
    if (this.#roomFor(inode, position, length) < length) fail("ENOSPC");
    inode.reservedSize = Math.max(inode.reservedSize ?? 0, position + length);
  }

  truncate(inode: Inode, size: number): void {
    const formerSize = fstatSync(inode.fd).size;
    const cutsOnlyAppended = size === inode.unsyncedData?.shortestSize;
    this.#preserve(inode, size, Infinity);
    ftruncateSync(dataFdOf(inode), size);
    if (size < formerSize) inode.reservedSize = Math.min(inode.reservedSize ?? 0, size);
    if (size === formerSize) return;
    if (cutsOnlyAppended) this.#journal.cancelGrowth(inode);
    else this.#journal.touch(inode, "layout");
    this.#noteWrite(inode);
  }

  sync(inode: Inode, call: SyncCall = "fsync"): void {
    inode.wasEverSynced = true;
    if (this.impairments.fails("sync", inode.entries[0], { syncsWithData: Number(inode.unsyncedData !== undefined) })) {
      if (inode.unsyncedData !== undefined) {
        inode.failedBlocks ??= new FailedBlocks();
        inode.failedBlocks.add(inode.unsyncedData.dirtyBlocks());
      }
      fail("EIO");
    }
    writeBack(inode);
    if (inode.isDirectory) this.#noteWrite(inode);
    // On ext4, a sync also commits earlier name changes of other files. A node agent's syncs are exempt from that, so
    // that their timing does not decide which task files survive a power loss.
    const isOfAgent = this.#disk.isNode && isOfSteppe(this.#disk, pathOf(inode.entries[0]));
    if (!isOfAgent) this.#journal.sync(inode, call);
    this.#names.sync(inode, isOfAgent ? Infinity : this.#journal.committed);
  }

  syncAll(): void {
    this.#names.syncOldest(Infinity);
    for (const inode of this.inodes.all) {
      writeBack(inode);
      this.inodes.release(inode, 0);
    }
  }

  /**
   * Undoes all unsynced changes. With a seed, some of the data survives, as does a random number of the oldest
   * creations, renames and removals.
   */
  losePower({ seed, ext4 }: PowerLossOptions = {}): FileDamage[] {
    const { machine, prefix } = this.#disk;
    const randomFor = (purpose: string) => (seed === undefined ? undefined : seeded(seed, `${machine}/${purpose}`));
    this.#names.syncOldest(randomFor(prefix)?.(this.#names.count + 1) ?? 0);
    const files = this.inodes.all.filter(({ isDirectory }) => !isDirectory).map((it) => loseData(it, randomFor));
    this.#names.undoAfter(this.#journal.committed);
    const pathsOnExt4 = files.map(({ inode }) => pathsOf(inode));
    if (!ext4) this.#names.undoAfter(0);
    return files.flatMap((file, n) => this.#damageOf(file, pathsOnExt4[n] ?? []) ?? []);
  }

  #damageOf({ inode, paths, size, bytes }: LostData, pathsOnExt4: readonly string[]): FileDamage | undefined {
    const after = pathsOf(inode);
    const [gone, back] = [paths.find((it) => !after.includes(it)), after.find((it) => !paths.includes(it))];
    const path = gone ?? back ?? (bytes > 0 ? paths[0] : undefined);
    if (path === undefined) return undefined;
    // If none of a lost file's data was synced, ext4 would keep only an empty file, which is not `isKeptByExt4`.
    const isEmptied = after.length === 0 && size > 0 && fstatSync(inode.fd).size === 0;
    return {
      ...placeOf(this.#disk, path),
      effect: effectOf(gone, back),
      bytes: after.length === 0 ? size : bytes,
      ...((inode.isOfSteppe ?? isOfSteppe(this.#disk, path)) && { isOfSteppe: true }),
      ...(!isEmptied && !isDeepStrictEqual(after, pathsOnExt4) && { isKeptByExt4: true }),
      ...(bytes > 0 && inode.failedBlocks?.isEmpty === false && { hasFailedSync: true }),
      ...(inode.wasEverSynced && { wasEverSynced: true }),
    };
  }

  #changeName(change: Omit<NameChange, "position">): void {
    for (const it of [change.inode, change.replaced]) if (it !== undefined) this.#journal.touch(it, "attributes");
    this.#names.add({ ...change, position: this.#journal.append() });
  }

  #noteWrite(inode: Inode): void {
    const path = pathOf(inode.entries[0]);
    // Ignore writes to a file that was unlinked while open: they store nothing.
    if (path === "" && !inode.isDirectory) return;
    inode.isOfSteppe = isOfSteppe(this.#disk, path);
    if (!inode.isOfSteppe) this.#lastWrites.set(allocationOf(this.#disk, path), { path, timeMs: Date.now() });
  }

  /** How many of the `length` bytes can be written. A full disk accepts only those in allocated or reserved blocks. */
  #roomFor(inode: Inode, position: number, length: number): number {
    if (!this.impairments.mayFail("allocate")) return length;
    const { size } = fstatSync(inode.fd);
    const hole = position < size ? nextHole(dataFdOf(inode), position) : size;
    const room = Math.max(hole === size ? blockEndOf(size) : hole, inode.reservedSize ?? 0, position) - position;
    return room < length && this.impairments.fails("allocate", inode.entries[0]) ? room : length;
  }

  #preserve(inode: Inode, start: number, end: number): void {
    inode.failedBlocks?.markDirty(start, end);
    if (inode.unsyncedData === undefined && isExempt(inode)) return;
    inode.unsyncedData ??= new UnsyncedData(dataFdOf(inode));
    if (!inode.unsyncedData.preserve(start, end)) inode.unsyncedData = undefined;
  }

  #holding(entry: Entry, action: (inode: Inode) => void): void {
    const [inode] = this.inodes.lookUp(entry);
    try {
      action(inode);
    } finally {
      this.inodes.release(inode);
    }
  }
}

function writeBack(inode: Inode): void {
  inode.unsyncedData = undefined;
  inode.failedBlocks?.sync(dataFdOf(inode));
}

function loseData(inode: Inode, randomFor: (path: string) => Random | undefined): LostData {
  const [paths, stats] = [pathsOf(inode), fstatSync(inode.fd, { bigint: true })];
  const bytes = inode.unsyncedData?.lose(randomFor(paths[0] ?? ""));
  const failed = inode.failedBlocks?.lose(dataFdOf(inode));
  if ((bytes ?? failed) !== undefined) setTimes(fileOf(inode), stats);
  return { inode, paths, size: Number(stats.size), bytes: (bytes ?? 0) + (failed ?? 0) };
}

function pathsOf({ entries }: Inode): string[] {
  return entries.map(pathOf).sort();
}

/** `gone` is a path that the power loss took from the file, and `back` is an earlier path that the file got back. */
function effectOf(gone: string | undefined, back: string | undefined): FileDamage["effect"] {
  if (gone === undefined) return back === undefined ? "lost writes" : "lost removal";
  return back === undefined ? "lost file" : "lost rename";
}
