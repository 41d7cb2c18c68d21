import { Fifo } from "@steppe/concurrency";

/** The log keeps entries before a snapshot's index, so that slightly lagging replicas need not load the snapshot. */
export const TAIL_ENTRIES = 1000;
/** That many large jobs would be several times the disk that the log needs otherwise. */
const TAIL_BYTES = 64 * 2 ** 20;

/** Follows the applied entries, to tell how far the log can be truncated. */
export class LogTail {
  readonly #sizes = new Fifo<number>();
  #bytes = 0;
  /** The newest entry that has left the tail; 0 if none has. */
  before = 0;

  add(index: number, bytes: number): void {
    this.#sizes.push(bytes);
    this.#bytes += bytes;
    while (this.#sizes.length > TAIL_ENTRIES || this.#bytes > TAIL_BYTES) {
      this.#bytes -= this.#sizes.shift() ?? 0;
      this.before = index - this.#sizes.length;
    }
  }
}
