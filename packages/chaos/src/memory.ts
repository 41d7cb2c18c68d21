import { getHeapSpaceStatistics } from "node:v8";
import { heapLimit } from "@steppe/runtime/heap";

/** The rest of the heap is for checking and saving the history. */
const HISTORY_SHARE = 0.4;
/** The memory that an operation takes, without its values. */
const OPERATION_BYTES = 256;
/** Measuring the heap is slow, so it is done once per this much text. Parsed, the text can take twenty times as much. */
const ASK_EVERY_BYTES = 128 * 1024;

/**
 * Keeps a history small enough to be checked and saved. Running out of memory would end the process without a verdict,
 * and with its faults in place.
 */
export class MemoryGuard {
  readonly #maxBytes = heapLimit().bytes * HISTORY_SHARE;
  #unaskedBytes = 0;
  #keptBytes = 0;

  /** Like `isFull`, but also adds up the text that the history keeps: a process's long output is stored outside the heap. */
  isFullWith(bytes: number): boolean {
    this.#keptBytes += bytes;
    return this.#keptBytes > this.#maxBytes || this.isFull(bytes);
  }

  /** Whether the history must stop growing, after that many more bytes. */
  isFull(bytes: number): boolean {
    this.#unaskedBytes += bytes + OPERATION_BYTES;
    if (this.#unaskedBytes < ASK_EVERY_BYTES) return false;
    if (oldSpaceUsed() + bytes > this.#maxBytes) return true;
    this.#unaskedBytes = 0;
    return false;
  }
}

/** Leaves out the young generation, which is mostly garbage. */
function oldSpaceUsed(): number {
  const spaces = getHeapSpaceStatistics().filter((it) => !it.space_name.startsWith("new_"));
  return spaces.reduce((sum, it) => sum + it.space_used_size, 0);
}
