// The undo record for one file's writes since its last sync: the synced length, and the old content of changed blocks.
import { fstatSync, ftruncateSync, readSync, writeSync } from "node:fs";
import type { Random } from "./random.ts";

export const BLOCK = 4_096;
/** The number of bytes that a disk writes atomically. */
const SECTOR = 512;
/**
 * A file with more overwritten blocks than this counts as synced, as if the kernel had written it back under memory
 * pressure.
 */
const BLOCKS_MAX = 2 ** 28 / BLOCK;
const NOTHING = Buffer.alloc(0);

export function blockEndOf(size: number): number {
  return Math.ceil(size / BLOCK) * BLOCK;
}

export class UnsyncedData {
  readonly #fd: number;
  readonly #syncedSize: number;
  /** The file's smallest size since the sync. All data beyond that offset was appended. */
  #shortestSize: number;
  /** The synced content of each changed block, keyed by file offset. */
  readonly #blocks = new Map<number, Buffer>();

  constructor(fd: number) {
    this.#fd = fd;
    this.#syncedSize = fstatSync(fd).size;
    this.#shortestSize = this.#syncedSize;
  }

  get shortestSize(): number {
    return this.#shortestSize;
  }

  /** The blocks that a sync would write, each with its synced content. Content that a truncation freed is omitted. */
  *dirtyBlocks(): Iterable<readonly [at: number, synced: Buffer]> {
    const end = this.#shortestSize;
    const { size } = fstatSync(this.#fd);
    // An append rewrites the last block.
    if (size > end) this.preserve(end - (end % BLOCK), end);
    for (const [at, block] of this.#blocks) if (at < end) yield [at, block.subarray(0, end - at)];
    for (let at = blockEndOf(end); at < size; at += BLOCK) yield [at, NOTHING];
  }

  /**
   * Saves the synced content of a range. Call before a write, or with an `end` of Infinity before a truncation. Returns
   * false if that would exceed `BLOCKS_MAX`.
   */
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
   * Undoes the writes, and returns how many bytes were lost or changed. With `random`, the writes may instead all
   * survive, or be torn: each overwritten sector is then old or new, and appended data is cut short.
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

/** Writes `old` back at `position`, and returns how many existing bytes that changed. */
export function restore(fd: number, position: number, old: Buffer): number {
  const now = Buffer.alloc(old.length);
  const length = readSync(fd, now, 0, now.length, position);
  writeSync(fd, old, 0, old.length, position);
  return now.subarray(0, length).reduce((sum, byte, n) => sum + Number(byte !== old[n]), 0);
}
