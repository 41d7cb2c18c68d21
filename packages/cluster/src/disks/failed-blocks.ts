// The blocks of one file whose writeback has failed. Linux marks their pages clean, so reads still return the new data,
// and no later sync writes it, unless the block is written again. See Rebello et al., "Can Applications Recover from
// fsync Failures?" (USENIX ATC 2020).
import { fstatSync } from "node:fs";
import { BLOCK, restore } from "./unsynced-data.ts";

export class FailedBlocks {
  /** By position: what the disk has, which is followed by zeros up to the end of the block. */
  readonly #onDisk = new Map<number, Buffer>();
  readonly #dirty = new Set<number>();

  /** `blocks` are those that were dirty, each as of the last sync that succeeded. */
  add(blocks: Iterable<readonly [at: number, synced: Buffer]>): void {
    for (const [at, synced] of blocks) if (!this.#onDisk.has(at)) this.#onDisk.set(at, synced);
    this.#dirty.clear();
  }

  markDirty(start: number, end: number): void {
    for (const at of this.#onDisk.keys()) if (at + BLOCK > start && at < end) this.#dirty.add(at);
  }

  sync(): void {
    for (const at of this.#dirty) this.#onDisk.delete(at);
    this.#dirty.clear();
  }

  /** Returns how many bytes were changed. */
  lose(fd: number): number {
    const { size } = fstatSync(fd);
    let changed = 0;
    for (const [at, synced] of this.#onDisk)
      if (at < size) changed += restore(fd, at, Buffer.concat([synced], Math.min(BLOCK, size - at)));
    return changed;
  }
}
