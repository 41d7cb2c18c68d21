import type { Socket } from "node:net";
import { GOOD, type LinkQuality } from "./rules.ts";

/** Bytes in flight; a sender of more has to wait. */
const QUEUE_MAX = 1024 * 1024;
/** TCP's shortest retransmission time-out on Linux. */
const STALL_MS = 200;
/** A close travels like data: behind what was sent before it, and not across a cut. */
const CLOSE = Buffer.alloc(0);

/** One direction of a connection. */
export class Flow {
  /** It lost something, so nothing later may arrive: TCP never delivers bytes past a gap. */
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

  #send(piece: Buffer): void {
    const quality = this.#quality();
    if (quality === "cut") this.hasGap = true;
    else if (quality === GOOD && this.#inFlight.length === 0) this.#deliver(piece);
    else this.#delay(piece, quality);
    this.#throttle();
  }

  #delay(piece: Buffer, { latencyMs, loss, rate }: LinkQuality): void {
    const nowMs = performance.now();
    const stallMs = Math.random() < loss ? STALL_MS : 0;
    // The line is taken for as long as the piece needs; what comes after waits behind it.
    this.#freeAtMs = Math.max(this.#freeAtMs, nowMs) + stallMs + (piece.length / rate) * 1000;
    this.#inFlight.push(piece);
    this.#bytesInFlight += piece.length;
    setTimeout(() => this.#arrive(), this.#freeAtMs + latencyMs - nowMs).unref();
  }

  /** Timers of different lengths that are due together fire in any order, so each delivers the oldest piece. */
  #arrive(): void {
    const piece = this.#inFlight.shift() as Buffer;
    this.#bytesInFlight -= piece.length;
    this.hasGap ||= this.isCut;
    this.#deliver(piece);
    this.#throttle();
  }

  #deliver(piece: Buffer): void {
    if (this.hasGap || !this.#to.writable) return;
    if (piece === CLOSE) this.#to.destroySoon();
    else this.#to.write(piece);
  }

  #throttle(): void {
    if (this.#bytesInFlight > QUEUE_MAX || this.#to.writableNeedDrain) this.#from.pause();
    else this.#from.resume();
  }
}
