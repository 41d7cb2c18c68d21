// What it takes to undo the writes to one file since its last sync: its length then, and the blocks that have changed.
import { fstatSync, ftruncateSync, readSync, writeSync } from "node:fs";
import type { Random } from "./random.ts";

export const BLOCK = 4_096;
/** A disk writes this much at once, or not at all. */
const SECTOR = 512;
/** A file with more is written back, as the kernel does when it is short of memory. */
const BLOCKS_MAX = 2 ** 28 / BLOCK;
const NOTHING = Buffer.alloc(0);

export function blockEndOf(size: number): number {
  return Math.ceil(size / BLOCK) * BLOCK;
}

export class UnsyncedData {
  readonly #fd: number;
  readonly #syncedSize: number;
  /** The least since the sync. All that follows was appended. */
  #shortestSize: number;
  /** As they were synced, by their position. */
  readonly #blocks = new Map<number, Buffer>();

  constructor(fd: number) {
    this.#fd = fd;
    this.#syncedSize = fstatSync(fd).size;
    this.#shortestSize = this.#syncedSize;
  }

  get shortestSize(): number {
    return this.#shortestSize;
  }

  /** The blocks that a sync would write, each with its synced data. A truncation has freed what lay behind it. */
  *dirtyBlocks(): Iterable<readonly [at: number, synced: Buffer]> {
    const end = this.#shortestSize;
    const { size } = fstatSync(this.#fd);
    // An append rewrites the last block.
    if (size > end) this.preserve(end - (end % BLOCK), end);
    for (const [at, block] of this.#blocks) if (at < end) yield [at, block.subarray(0, end - at)];
    for (let at = blockEndOf(end); at < size; at += BLOCK) yield [at, NOTHING];
  }

  /** Call before a write, or with an `end` of Infinity before a truncation. Returns false if it has too much to keep. */
  preserve(start: number, end: number): boolean {
    const syncedEnd = Math.min(end, this.#syncedSize);
    if (this.#blocks.size + (Math.min(end, this.#shortestSize) - start) / BLOCK > BLOCKS_MAX) return false;
    for (let at = start - (start % BLOCK); at < syncedEnd && start < syncedEnd; at += BLOCK) {
      if (this.#blocks.has(at)) continue;
      const block = Buffer.allocUnsafeSlow(Math.min(BLOCK, this.#syncedSize - at));
      this.#blocks.set(at, block.subarray(0, readSync(this.#fd, block, 0, block.length, at)));
    }
    if (end === Infinity) this.#shortestSize = Math.min(this.#shortestSize, start);
    return true;
  }

  /**
   * Returns how many bytes were lost or changed. With `random`, the writes may also all survive, or be torn: each
   * overwritten sector is then old or new, and what was appended ends early.
   */
  lose(random: Random | undefined): number {
    const fate = (["lost", "torn", "kept"] as const)[random?.(3) ?? 0];
    if (fate === "kept") return 0;
    const tear = fate === "torn" ? random : undefined;
    const { size } = fstatSync(this.#fd);
    const cut = this.#shortestSize + (tear?.(Math.max(1, size - this.#shortestSize)) ?? 0);
    const length = tear ? Math.max(this.#shortestSize, cut - (cut % SECTOR)) : this.#syncedSize;
    const restoredEnd = tear ? this.#shortestSize : this.#syncedSize;
    let changed = Math.abs(size - length);
    for (const [at, block] of [...this.#blocks].sort(([a], [b]) => a - b)) {
      const step = tear ? SECTOR : BLOCK;
      for (let from = 0; from < block.length && at + from < restoredEnd; from += step) {
        if (tear?.(2) !== 0)
          changed += restore(this.#fd, at + from, block.subarray(from, Math.min(from + step, restoredEnd - at)));
      }
    }
    ftruncateSync(this.#fd, length);
    return changed;
  }
}

/** Returns how many of the file's present bytes differed. */
export function restore(fd: number, position: number, old: Buffer): number {
  const now = Buffer.alloc(old.length);
  const length = readSync(fd, now, 0, now.length, position);
  writeSync(fd, old, 0, old.length, position);
  return now.subarray(0, length).reduce((sum, byte, n) => sum + Number(byte !== old[n]), 0);
}
