// The blocks of one file whose writeback has failed. Linux marks their pages clean, so reads still return the new data,
// and no later sync writes that data to disk. See Rebello et al., "Can Applications Recover from fsync Failures?"
// (USENIX ATC 2020).
//
// Only the bytes that are written again are saved. A later write to the same block saves the failed bytes too if their
// page is still cached, but the kernel may evict a clean page at any time, so no program can rely on that.
//
// Real ext4 can do worse. It becomes read-only if its journal fails, and some builds of Linux 6.18, but not 6.18.44, lose
// an appended block even if it is written and synced again.
import { fstatSync, readSync } from "node:fs";
import { BLOCK, restore } from "./unsynced-data.ts";

export class FailedBlocks {
  /** Each failed block's content on disk, keyed by file offset. A short buffer is implicitly padded with zeros. */
  readonly #onDisk = new Map<number, Buffer>();
  /** The ranges of each failed block that were written or cut off since the last sync, relative to the block. */
  readonly #dirty = new Map<number, [start: number, end: number][]>();

  get isEmpty(): boolean {
    return this.#onDisk.size === 0;
  }

  /** Records a failed sync. `blocks` are the dirty blocks, with their content as of the last successful sync. */
  add(blocks: Iterable<readonly [at: number, synced: Buffer]>): void {
    for (const [at, synced] of blocks) if (!this.#onDisk.has(at)) this.#onDisk.set(at, synced);
    this.#dirty.clear();
  }

  markDirty(start: number, end: number): void {
    for (const at of this.#onDisk.keys()) {
      if (at + BLOCK <= start || at >= end) continue;
      const ranges = this.#dirty.get(at) ?? [];
      ranges.push([Math.max(0, start - at), Math.min(BLOCK, end - at)]);
      this.#dirty.set(at, ranges);
    }
  }

  /** Records a successful sync, which saves the dirty ranges. */
  sync(fd: number): void {
    for (const [at, ranges] of this.#dirty) {
      const [cached, onDisk] = [Buffer.alloc(BLOCK), Buffer.concat([this.#onDisk.get(at) as Buffer], BLOCK)];
      readSync(fd, cached, 0, BLOCK, at);
      for (const [start, end] of ranges) cached.copy(onDisk, start, start, end);
      if (cached.equals(onDisk)) this.#onDisk.delete(at);
      else this.#onDisk.set(at, onDisk);
    }
    this.#dirty.clear();
  }

  /**
   * For a power loss: reverts the blocks whose sync failed to their content on disk. Returns how many bytes changed.
   */
  lose(fd: number): number {
    const { size } = fstatSync(fd);
    let changed = 0;
    for (const [at, synced] of this.#onDisk)
      if (at < size) changed += restore(fd, at, Buffer.concat([synced], Math.min(BLOCK, size - at)));
    return changed;
  }
}
