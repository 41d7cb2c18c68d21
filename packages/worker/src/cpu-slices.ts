import type { Clock } from "@steppe/model";

/** How long scheduling may run before it yields to the event loop, for requests and timers. */
const SLICE_MS = 4;
/** Replaces `SLICE_MS` while API clients are waiting for responses. */
const SHORT_SLICE_MS = 1;
/** While clients wait, a pause lasts this many times as long as the last slice: scheduling gets 1/7 of the time. */
const PAUSE = 6;
/** How often a paused worker checks whether clients are still waiting. */
const LOOK_MS = 1;

/**
 * Runs the scheduling of successive evaluations in time slices, and yields to the event loop between slices. While
 * `givesWay` reports that API clients are waiting, slices are shorter and separated by pauses: requests take priority,
 * and the backlog is processed when the load drops. Each slice starts in a new event loop turn, so the client whose
 * write caused an evaluation gets its response first.
 */
export class CpuSlices {
  readonly #clock: Clock;
  readonly #givesWay: () => boolean;
  readonly #waiting: (() => void)[] = [];
  /** True during a slice, and during the event loop turn or pause before the next slice. */
  #busy = false;

  constructor(clock: Clock, givesWay: () => boolean = () => false) {
    this.#clock = clock;
    this.#givesWay = givesWay;
  }

  /** Resolves when the caller may schedule. The caller must then do so synchronously, before any other `await`. */
  enter(): Promise<void> {
    const { afterTurn } = this.#clock;
    if (afterTurn === undefined) return Promise.resolve();
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#waiting.push(resolve);
    if (!this.#busy) {
      this.#busy = true;
      afterTurn(() => void this.#run(afterTurn));
    }
    return promise;
  }

  async #run(afterTurn: (work: () => void) => void): Promise<void> {
    while (this.#waiting.length > 0) {
      const beganMs = this.#clock.monotonicMs();
      const endMs = beganMs + (this.#givesWay() ? SHORT_SLICE_MS : SLICE_MS);
      do {
        this.#waiting.shift()?.();
        // Yield one microtask, in which the caller that was just released does its scheduling.
        await undefined;
      } while (this.#waiting.length > 0 && this.#clock.monotonicMs() < endMs);
      await new Promise<void>(afterTurn);
      if (this.#givesWay()) await this.#pause(PAUSE * (this.#clock.monotonicMs() - beganMs));
    }
    this.#busy = false;
  }

  /**
   * Pauses for up to `longestMs`, until two consecutive checks find no waiting client. One check is not enough: clients
   * whose writes share a log entry get their responses together, and then send new requests.
   */
  async #pause(longestMs: number): Promise<void> {
    const endMs = this.#clock.monotonicMs() + longestMs;
    for (let calm = 0; calm < 2; calm = this.#givesWay() ? 0 : calm + 1) {
      const leftMs = endMs - this.#clock.monotonicMs();
      if (leftMs <= 0) return;
      await this.#clock.after(Math.min(leftMs, LOOK_MS));
    }
  }
}
