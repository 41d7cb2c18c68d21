import type { Clock } from "@steppe/model";

/**
 * While connections keep arriving, waiting work still gets a turn after this many, or this long. The time is generous,
 * because on a busy machine most of it passes while this process does not run.
 */
const HOLD = { connections: 128, ms: 500 };

/**
 * Lets a crowd of new connections in. Node accepts one connection in each turn of the event loop, so with turns of
 * 30 ms, 400 connections take 12 s. Work that waits here leaves the turns empty until nobody is left to accept.
 */
export class Accepts {
  readonly #clock: Clock;
  readonly #waiting: (() => void)[] = [];
  #count = 0;
  #isAccepting = false;
  /** When waiting work last had its turn. */
  #since = { count: 0, ms: 0 };

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Reports a connection that any listener of this process has accepted. */
  readonly accepted = (): void => {
    this.#count += 1;
    if (this.#isAccepting || this.#clock.afterTurn === undefined) return;
    this.#isAccepting = true;
    this.#since = { count: this.#count - 1, ms: this.#clock.monotonicMs() };
    this.#watch(this.#count - 1);
  };

  /** Runs `work` now, or at the end of the first turn without a new connection. */
  after(work: () => void): void {
    if (this.#isAccepting) this.#waiting.push(work);
    else work();
  }

  #watch(countBefore: number): void {
    this.#clock.afterTurn?.(() => {
      const now = { count: this.#count, ms: this.#clock.monotonicMs() };
      this.#isAccepting = now.count > countBefore;
      if (this.#isAccepting) this.#watch(now.count);
      const isDue = now.count - this.#since.count >= HOLD.connections || now.ms - this.#since.ms >= HOLD.ms;
      if (this.#isAccepting && !isDue) return;
      this.#since = now;
      for (const work of this.#waiting.splice(0)) work();
    });
  }
}
