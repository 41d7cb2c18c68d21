import { Alarm } from "@steppe/concurrency";
import type { Clock } from "@steppe/model";

/** A replica that nobody waits for takes a batch of a stream this often. */
export const PACE_MS = 20;
/** This many batches in quick succession are a stream. A single change, with its plan and its reports, has fewer. */
export const STREAM_BATCHES = 4;

/**
 * Lets a replica take a stream of other servers' writes in larger batches. Each batch costs a sync of the journal, just
 * when the server that has to answer needs the disk and the processor for its own.
 */
export class Pace {
  readonly #clock: Clock;
  #batches = 0;
  #endedMs = Number.NEGATIVE_INFINITY;
  #resting: Alarm | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Call it after each batch. Resolves when the next one is due. */
  async rest(beganMs: number, signal: AbortSignal): Promise<void> {
    this.#batches = beganMs - this.#endedMs < PACE_MS ? this.#batches + 1 : 1;
    const leftMs = beganMs + PACE_MS - this.#clock.monotonicMs();
    if (this.#batches >= STREAM_BATCHES && leftMs > 0) {
      this.#resting = new Alarm();
      await this.#resting.wait(this.#clock, leftMs, signal);
    }
    this.#endedMs = this.#clock.monotonicMs();
  }

  /** Somebody waits for an entry: ends a rest, and takes the next batches as they come. */
  hurry(): void {
    this.#batches = 0;
    this.#resting?.ring();
  }
}
