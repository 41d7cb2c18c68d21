import type { Clock } from "@steppe/model";
import { timer } from "./waiting.ts";

/**
 * An interruptible sleep for a loop: the wait ends on a timeout, on `ring`, or when the signal aborts. A `ring` between
 * two waits ends the next wait immediately, so no wake-up is lost.
 */
export class Alarm {
  #rung = false;
  #wake: (() => void) | undefined;

  ring(): void {
    this.#rung = true;
    this.#wake?.();
  }

  /** Resolves when rung, when `ms` have passed or when the signal aborts; never rejects. */
  async wait(clock: Clock, ms: number, signal: AbortSignal): Promise<void> {
    if (!this.#rung && !signal.aborted) await this.#sleep(clock, ms, signal);
    this.#rung = false;
  }

  #sleep(clock: Clock, ms: number, signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const wake = () => {
        stop();
        signal.removeEventListener("abort", wake);
        this.#wake = undefined;
        resolve();
      };
      // Sleep for at least 1 ms, so that a loop whose work is due but cannot proceed never spins.
      const stop = timer(clock, Math.min(Math.max(Math.ceil(ms), 1), SLEEP_MAX_MS), wake);
      signal.addEventListener("abort", wake, { once: true });
      this.#wake = wake;
    });
  }
}

/** The longest sleep. Bounds how late a loop notices a wall-clock deadline after the clock has jumped. */
const SLEEP_MAX_MS = 60_000;
