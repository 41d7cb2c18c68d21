// A disk that can lose power. Every change goes straight to the real disk, where programs outside the mount see it, and
// what it takes to undo the change is kept until the change is synced. A sync therefore only forgets, and a power loss
// undoes what is left. Permissions, owners and times are never undone.
import { fstatSync, ftruncateSync, renameSync, rmdirSync, unlinkSync, writeSync } from "node:fs";
import { join } from "node:path";
import { type Disk, type FileDamage, NODE_RECORDS } from "./disks.ts";
import { dataFdOf, type Entry, fileAt, type Inode, Inodes, isExempt, pathOf } from "./inodes.ts";
import { seeded } from "./random.ts";
import { UnsyncedData } from "./unsynced-data.ts";
import { UnsyncedNames } from "./unsynced-names.ts";

export class LossyDisk {
  readonly inodes: Inodes;
  readonly #disk: Disk;
  readonly #names: UnsyncedNames;

  /** `rootFd` is the real directory. */
  constructor(disk: Disk, rootFd: number) {
    this.#disk = disk;
    this.inodes = new Inodes(rootFd, disk.isNode ? NODE_RECORDS : undefined);
    this.#names = new UnsyncedNames(this.inodes);
  }

  /** `make` creates the file. If that is a hard link, `linked` is its inode. */
  create(entry: Entry, make: (file: Buffer) => void, linked?: Inode): void {
    const former = linked?.entry;
    make(fileAt(entry));
    this.#holding(entry, (inode) => this.#names.add({ inode, to: entry, linked: former }));
  }

  remove(from: Entry): void {
    this.#holding(from, (inode) => {
      (inode.isDirectory ? rmdirSync : unlinkSync)(fileAt(from));
      this.#names.add({ inode, from });
    });
  }

  rename(from: Entry, to: Entry): void {
    const [replaced] = unlessMissing(() => this.inodes.lookUp(to)) ?? [];
    try {
      this.#holding(from, (inode) => {
        renameSync(fileAt(from), fileAt(to));
        this.#names.add({ inode, from, to, replaced });
      });
    } finally {
      if (replaced !== undefined) this.inodes.release(replaced);
    }
  }

  write(inode: Inode, position: number, data: Buffer): number {
    this.#preserve(inode, position, position + data.length);
    return writeSync(dataFdOf(inode), data, 0, data.length, position);
  }

  truncate(inode: Inode, size: number): void {
    this.#preserve(inode, size, Infinity);
    ftruncateSync(dataFdOf(inode), size);
  }

  sync(inode: Inode): void {
    inode.unsyncedData = undefined;
    this.#names.sync(inode);
  }

  syncAll(): void {
    this.#names.syncOldest(Infinity);
    for (const inode of this.inodes.all) {
      inode.unsyncedData = undefined;
      this.inodes.release(inode, 0);
    }
  }

  /** Without a seed, all that was not synced is lost. With one, the oldest changes of names and some data survive. */
  losePower(seed: number | undefined): FileDamage[] {
    const { machine, prefix } = this.#disk;
    const randomFor = (purpose: string) => (seed === undefined ? undefined : seeded(seed, `${machine}/${purpose}`));
    this.#names.syncOldest(randomFor(prefix)?.(this.#names.count + 1) ?? 0);
    const files = this.inodes.all
      .filter(({ isDirectory }) => !isDirectory)
      .map((inode) => {
        const [path, { size }] = [pathOf(inode.entry), fstatSync(inode.fd)];
        return { inode, path, size, bytes: inode.unsyncedData?.lose(randomFor(path)) ?? 0 };
      });
    this.#names.undo();
    return files.flatMap(({ inode, path, size, bytes }): FileDamage | [] => {
      const after = pathOf(inode.entry);
      if (after === path && (bytes === 0 || path === "")) return [];
      const file = { machine, path: join(prefix, path || after) };
      if (after === "") return { ...file, effect: "lost file", bytes: size };
      return { ...file, effect: after === path ? "lost writes" : path === "" ? "lost removal" : "lost rename", bytes };
    });
  }

  #preserve(inode: Inode, start: number, end: number): void {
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

function unlessMissing<T>(action: () => T): T | undefined {
  try {
    return action();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
    return undefined;
  }
}
