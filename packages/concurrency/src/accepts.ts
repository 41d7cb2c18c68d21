import type { Clock } from "@steppe/model";

/** While connections keep arriving, waiting work still gets a turn this often. */
const HOLD_MS = 25;

/**
 * Lets a crowd of new connections in. Node accepts one connection in each turn of the event loop, so with turns of
 * 30 ms, 400 connections take 12 s. Work that waits here leaves the turns empty until nobody is left to accept.
 */
export class Accepts {
  readonly #clock: Clock;
  readonly #waiting: (() => void)[] = [];
  #count = 0;
  #isAccepting = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Reports a connection that any listener of this process has accepted. */
  readonly accepted = (): void => {
    this.#count += 1;
    if (this.#isAccepting || this.#clock.afterTurn === undefined) return;
    this.#isAccepting = true;
    this.#watch(this.#count - 1, this.#clock.monotonicMs());
  };

  /** Runs `work` now, or at the end of the first turn without a new connection. */
  after(work: () => void): void {
    if (this.#isAccepting) this.#waiting.push(work);
    else work();
  }

  #watch(countBefore: number, heldSinceMs: number): void {
    this.#clock.afterTurn?.(() => {
      const nowMs = this.#clock.monotonicMs();
      const isDue = nowMs - heldSinceMs >= HOLD_MS;
      this.#isAccepting = this.#count > countBefore;
      // After held work has run, the next hold begins with the next turn, so that the work's time is no part of it.
      if (this.#isAccepting) this.#watch(this.#count, isDue ? Number.POSITIVE_INFINITY : Math.min(heldSinceMs, nowMs));
      if (isDue || !this.#isAccepting) for (const work of this.#waiting.splice(0)) work();
    });
  }
}
