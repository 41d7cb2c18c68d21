import type { Socket } from "node:net";
import { GOOD, type LinkQuality } from "./rules.ts";

/** The sender is paused while more than this many bytes are in flight. */
const QUEUE_MAX = 1024 * 1024;
/** How long a lost packet delays the connection: TCP's shortest retransmission time-out on Linux. */
const STALL_MS = 200;
/** Marks a close, which is queued like data: it arrives after the earlier chunks, and never crosses a cut link. */
const CLOSE = Buffer.alloc(0);

/** One direction of a connection. */
export class Flow {
  /** A chunk was dropped, so nothing later may arrive: TCP never delivers bytes past a gap. */
  hasGap = false;
  readonly #from: Socket;
  readonly #to: Socket;
  readonly #quality: () => LinkQuality | "cut";
  readonly #inFlight: Buffer[] = [];
  #bytesInFlight = 0;
  #freeAtMs = 0;

  constructor(from: Socket, to: Socket, quality: () => LinkQuality | "cut") {
    this.#from = from;
    this.#to = to;
    this.#quality = quality;
    from.on("data", (bytes: Buffer) => this.#send(bytes)).on("close", () => this.#send(CLOSE));
    to.on("drain", () => this.#throttle()).on("close", () => this.#throttle());
    from.resume();
  }

  get isCut(): boolean {
    return this.#quality() === "cut";
  }

  #send(chunk: Buffer): void {
    const quality = this.#quality();
    if (quality === "cut") this.hasGap = true;
    else if (quality === GOOD && this.#inFlight.length === 0) this.#deliver(chunk);
    else this.#delay(chunk, quality);
    this.#throttle();
  }

  #delay(chunk: Buffer, { latencyMs, loss, rate }: LinkQuality): void {
    const nowMs = performance.now();
    const stallMs = Math.random() < loss ? STALL_MS : 0;
    // The link is busy while the chunk is transmitted, and later chunks queue behind it.
    this.#freeAtMs = Math.max(this.#freeAtMs, nowMs) + stallMs + (chunk.length / rate) * 1000;
    this.#inFlight.push(chunk);
    this.#bytesInFlight += chunk.length;
    setTimeout(() => this.#arrive(), this.#freeAtMs + latencyMs - nowMs).unref();
  }

  /**
   * Delivers the oldest chunk, whichever chunk's timer fired, because timers of different lengths that are due at the
   * same time may fire in any order.
   */
  #arrive(): void {
    const chunk = this.#inFlight.shift() as Buffer;
    this.#bytesInFlight -= chunk.length;
    this.hasGap ||= this.isCut;
    this.#deliver(chunk);
    this.#throttle();
  }

  #deliver(chunk: Buffer): void {
    if (this.hasGap || !this.#to.writable) return;
    if (chunk === CLOSE) this.#to.destroySoon();
    else this.#to.write(chunk);
  }

  #throttle(): void {
    if (this.#bytesInFlight > QUEUE_MAX || this.#to.writableNeedDrain) this.#from.pause();
    else this.#from.resume();
  }
}
