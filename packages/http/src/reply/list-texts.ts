// Serializes long lists. A change wakes every client that blocks on a list, so hundreds may need the same megabytes at
// once. Each chunk is serialized and compressed once for all clients, and other requests are served between chunks.
import { once } from "node:events";
import type { Transform } from "node:stream";
import { CHUNK_LENGTH, type Encoding } from "@steppe/api";
import { Fifo } from "@steppe/concurrency";
import type { Clock } from "@steppe/model";
import { createCompressor } from "./stream.ts";

/** The most rows per chunk: usually a few hundred kB, which take a few milliseconds to serialize. */
const CHUNK_ROWS = 256;
/** How long to write chunks before yielding to other requests. */
const SLICE_MS = 10;
/**
 * The most clients with a chunk in flight. Limited because libuv finishes partial writes later, outside the `SLICE_MS`
 * time budget.
 */
const SENDING_MAX = 16;
/** A client that has not accepted its chunk within this time is slow, and no longer counts toward `SENDING_MAX`. */
const SLOW_MS = 20;
/** The most bytes of chunks to cache for sharing. Beyond that, each new response serializes its own chunks. */
const KEPT_BYTES_MAX = 64 * 1024 * 1024;

/** Tracks the lists that are being sent, and schedules the work on them. */
export class ListTexts {
  readonly #clock: Clock;
  readonly #open = new Set<ListText>();
  readonly #waiting = new Fifo<() => void>();
  #isRunning = false;
  #sending = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Opens a list's serialized JSON, which is shared with other responses for the same list if possible. The caller
   * must call `close`.
   */
  open<T>(values: readonly T[], toJson: (value: T) => string, encoding: Encoding | undefined): ListText {
    let bytes = 0;
    for (const text of this.#open) {
      if (text.isShared && text.values === values && text.encoding === encoding) {
        text.readers += 1;
        return text;
      }
      bytes += text.bytes;
    }
    const text = new ListText(values, encoding, jsonChunks(values, toJson), bytes < KEPT_BYTES_MAX);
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
   * Returns chunk `n` of a list's JSON. Creating a new chunk waits in the work queue, because hundreds of slow clients
   * may become ready at once, and each needs its own chunk unless they share a `ListText`.
   */
  async chunk(text: ListText, n: number): Promise<Buffer | undefined> {
    if (!text.has(n)) await this.turn();
    return await text.at(n);
  }

  /**
   * Queues `write`, which writes a chunk to one client, behind the pending work on all lists. Resolves when the client
   * has accepted the data.
   */
  async send(write: () => void | Promise<void>): Promise<void> {
    await this.turn();
    const taken = write();
    // A manually stepped clock has no `alarm`, so slow clients are not tracked.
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

  /** Resolves when the caller may do one short step of work, which it must do synchronously. */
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
      // Yield one microtask, so that the response that was just woken writes before this loop continues.
      await undefined;
    }
    this.#isRunning = false;
    this.#runSoon();
  }
}

/** The JSON of one list in one content encoding, as chunks that are created on demand. */
class ListText {
  readonly values: readonly unknown[];
  readonly encoding: Encoding | undefined;
  /** Whether chunks are cached for other readers. */
  isShared: boolean;
  readers = 1;
  bytes = 0;
  readonly #chunks: Iterator<string, void>;
  readonly #packer: Packer | undefined;
  readonly #made: (Promise<Buffer | undefined> | undefined)[] = [];

  constructor(
    values: readonly unknown[],
    encoding: Encoding | undefined,
    chunks: Iterator<string, void>,
    isShared: boolean,
  ) {
    this.values = values;
    this.encoding = encoding;
    this.isShared = isShared;
    this.#chunks = chunks;
    this.#packer = encoding && new Packer(encoding);
  }

  has(n: number): boolean {
    return this.#made[n] !== undefined;
  }

  /** Returns chunk `n`, or undefined after the last. Each reader must request the chunks in order. */
  at(n: number): Promise<Buffer | undefined> {
    if (this.isShared && this.readers === 1 && this.bytes > KEPT_BYTES_MAX) {
      // Rows can repeat a large job, so the JSON may be much larger than the state.
      [this.isShared, this.bytes] = [false, 0];
      this.#made.fill(undefined, 0, n);
    }
    if (!this.isShared && n > 0) this.#made[n - 1] = undefined;
    this.#made[n] ??= this.#make();
    return this.#made[n];
  }

  end(): void {
    this.#packer?.end();
  }

  async #make(): Promise<Buffer | undefined> {
    const plain = this.#next();
    const chunk = this.#packer === undefined ? plain : await this.#packer.pack(plain);
    if (this.isShared) this.bytes += chunk?.length ?? 0;
    return chunk;
  }

  #next(): Buffer | undefined {
    const { done, value } = this.#chunks.next();
    return done ? undefined : Buffer.from(value);
  }
}

/** Compresses chunks, flushing after each so that the client can decode it on arrival. */
class Packer {
  readonly #stream: Transform;
  #packed: Buffer[] = [];
  #isEnded = false;

  constructor(encoding: Encoding) {
    this.#stream = createCompressor(encoding);
    this.#stream.on("data", (packed: Buffer) => this.#packed.push(packed));
  }

  /** Pass undefined to end the stream and get its final bytes. Later calls return undefined. */
  async pack(text: Buffer | undefined): Promise<Buffer | undefined> {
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

/** Serializes row by row, because one row may hold megabytes. */
export function* jsonChunks<T>(values: readonly T[], toJson: (value: T) => string): Generator<string, void> {
  let next = 0;
  // A function, because a variable of the generator would keep the text on the heap while a slow client reads.
  const serialize = () => {
    let chunk = next === 0 ? "[" : "";
    for (const end = Math.min(next + CHUNK_ROWS, values.length); next < end && chunk.length < CHUNK_LENGTH; next++) {
      chunk += (next === 0 ? "" : ",") + toJson(values[next] as T);
    }
    return chunk;
  };
  do yield serialize();
  while (next < values.length);
  yield "]";
}
