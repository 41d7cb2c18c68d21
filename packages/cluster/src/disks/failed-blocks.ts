// The blocks of one file whose writeback has failed. Linux marks their pages clean, so reads still return the new data,
// and no later sync writes that data to disk, unless the block is written again. See Rebello et al., "Can Applications
// Recover from fsync Failures?" (USENIX ATC 2020).
import { fstatSync } from "node:fs";
import { BLOCK, restore } from "./unsynced-data.ts";

export class FailedBlocks {
  /** Each failed block's content on disk, keyed by file offset. A short buffer is implicitly padded with zeros. */
  readonly #onDisk = new Map<number, Buffer>();
  readonly #dirty = new Set<number>();

  /** Records a failed sync. `blocks` are the dirty blocks, with their content as of the last successful sync. */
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
