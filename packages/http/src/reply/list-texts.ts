// Long lists as text. A change wakes every client that waits for a list, and hundreds may want the same megabytes at
// once. Each piece is written and compressed once for all of them, and other requests are served in between.
import { once } from "node:events";
import type { Transform } from "node:stream";
import type { Encoding } from "@steppe/api";
import { type Clock, Fifo } from "@steppe/model";
import { createCompressor } from "./stream.ts";

/** Rows in one piece: some hundred kB, a few milliseconds. */
const PIECE_ROWS = 256;
/** How long pieces are written before other requests are served. */
const SLICE_MS = 10;
/** How many clients are sent pieces at a time: libuv writes what a socket did not take at once, outside of our slices. */
const SENDING_MAX = 16;
/** A client that has not taken a piece by then is slow, and no longer counts as one of them. */
const SLOW_MS = 20;
/** How much text is kept for clients that have not read so far yet. Beyond that a reply writes its own pieces. */
const KEPT_BYTES_MAX = 64 * 1024 * 1024;

/** The lists that are being written now. */
export class ListTexts {
  readonly #clock: Clock;
  readonly #open = new Set<ListText>();
  readonly #waiting = new Fifo<() => void>();
  #isRunning = false;
  #sending = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The text of a list; `toJson` writes some of its values as a list. Who opens it closes it. */
  open<T>(values: readonly T[], toJson: (some: readonly T[]) => string, encoding: Encoding | undefined): ListText {
    let bytes = 0;
    for (const text of this.#open) {
      if (text.isShared && text.values === values && text.encoding === encoding) {
        text.readers += 1;
        return text;
      }
      bytes += text.bytes;
    }
    const text = new ListText(values, encoding, piecesOf(values, toJson), bytes < KEPT_BYTES_MAX);
    this.#open.add(text);
    return text;
  }

  close(text: ListText): void {
    text.readers -= 1;
    if (text.readers > 0) return;
    this.#open.delete(text);
    text.end();
  }

  /**
   * The n-th piece of a text. One that does not exist yet is made in its turn: hundreds of slow clients may become ready
   * at once, and where they share no text each needs a piece of its own.
   */
  async piece(text: ListText, n: number): Promise<Buffer | undefined> {
    if (!text.has(n)) await this.turn();
    return await text.at(n);
  }

  /** Runs `write` when there is time for it. Resolves when the client has taken what was written. */
  async send(write: () => void | Promise<void>): Promise<void> {
    await this.turn();
    const taken = write();
    // Where time is stepped no client is slow.
    if (taken === undefined || this.#clock.alarm === undefined) return await taken;
    let isCounted = true;
    const leave = () => {
      if (isCounted) this.#sending -= 1;
      isCounted = false;
      this.#runSoon();
    };
    this.#sending += 1;
    const stop = this.#clock.alarm(SLOW_MS, leave);
    await taken;
    stop();
    leave();
  }

  /** Resolves when there is time for a short step, which the caller takes at once. */
  turn(): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#waiting.push(resolve);
    this.#runSoon();
    return promise;
  }

  #runSoon(): void {
    if (this.#isRunning || this.#waiting.length === 0 || this.#sending >= SENDING_MAX) return;
    this.#isRunning = true;
    setImmediate(() => this.#run());
  }

  async #run(): Promise<void> {
    const endMs = this.#clock.monotonicMs() + SLICE_MS;
    while (this.#waiting.length > 0 && this.#sending < SENDING_MAX && this.#clock.monotonicMs() <= endMs) {
      this.#waiting.shift()?.();
      // The reply whose turn it is writes before this loop goes on.
      await undefined;
    }
    this.#isRunning = false;
    this.#runSoon();
  }
}

/** One list, in one encoding. */
class ListText {
  readonly values: readonly unknown[];
  readonly encoding: Encoding | undefined;
  /** Whether pieces are kept for others. */
  readonly isShared: boolean;
  readers = 1;
  bytes = 0;
  readonly #pieces: Iterator<string, void>;
  readonly #packer: Packer | undefined;
  readonly #made: (Promise<Buffer | undefined> | undefined)[] = [];

  constructor(
    values: readonly unknown[],
    encoding: Encoding | undefined,
    pieces: Iterator<string, void>,
    isShared: boolean,
  ) {
    this.values = values;
    this.encoding = encoding;
    this.isShared = isShared;
    this.#pieces = pieces;
    this.#packer = encoding && new Packer(encoding);
  }

  has(n: number): boolean {
    return this.#made[n] !== undefined;
  }

  /** The n-th piece; undefined at the end. Each reader takes one after the other. */
  at(n: number): Promise<Buffer | undefined> {
    if (!this.isShared && n > 0) this.#made[n - 1] = undefined;
    this.#made[n] ??= this.#make();
    return this.#made[n];
  }

  end(): void {
    this.#packer?.end();
  }

  async #make(): Promise<Buffer | undefined> {
    const { value } = this.#pieces.next();
    const piece =
      this.#packer === undefined ? value && Buffer.from(value) : await this.#packer.pack(value || undefined);
    if (this.isShared) this.bytes += piece?.length ?? 0;
    return piece || undefined;
  }
}

/** Packs pieces so that each can be read once it is there. */
class Packer {
  readonly #stream: Transform;
  #packed: Buffer[] = [];
  #isEnded = false;

  constructor(encoding: Encoding) {
    this.#stream = createCompressor(encoding);
    this.#stream.on("data", (packed: Buffer) => this.#packed.push(packed));
  }

  /** Undefined for the end, which has a piece too, and behind it. */
  async pack(text: string | undefined): Promise<Buffer | undefined> {
    if (this.#isEnded) return undefined;
    if (text !== undefined) await new Promise((resolve) => this.#stream.write(text, resolve));
    else {
      this.#isEnded = true;
      await once(this.#stream.end(), "end");
    }
    return Buffer.concat(this.#packed.splice(0));
  }

  end(): void {
    this.#stream.destroy();
  }
}

function* piecesOf<T>(values: readonly T[], toJson: (some: readonly T[]) => string): Generator<string, void> {
  for (let from = 0; from < values.length; from += PIECE_ROWS) {
    const piece = toJson(values.slice(from, from + PIECE_ROWS));
    // Between the brackets of all; its own are left out.
    yield (from === 0 ? "[" : ",") + piece.slice(1, -1);
  }
  yield "]";
}
