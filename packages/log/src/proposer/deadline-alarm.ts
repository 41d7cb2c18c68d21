import { timer } from "@steppe/concurrency";
import type { Clock } from "@steppe/model";

/** Timers overflow at 2^31 ms, so a distant deadline is rechecked every hour. */
const ALARM_MAX_MS = 3_600_000;

/** The timer resolution. Without this floor, a clock slower than the timers would cause endless, ever shorter waits. */
const ALARM_MIN_MS = 1;

/**
 * One timer shared by many deadlines, set to the earliest. A waiter that finishes in time does not cancel the timer,
 * because an occasional spurious wake-up is cheaper than a timer per waiter.
 */
export class DeadlineAlarm {
  readonly #clock: Clock;
  readonly #expire: (nowMs: number) => number;
  #set: { readonly at: number; readonly stop: () => void } | undefined;

  /** `expire` times out the overdue waiters, and returns the earliest remaining deadline, or infinity. */
  constructor(clock: Clock, expire: (nowMs: number) => number) {
    this.#clock = clock;
    this.#expire = expire;
  }

  /** Makes the alarm fire by `deadline`, a monotonic time in milliseconds. */
  watch(deadline: number): void {
    if (this.#set !== undefined && this.#set.at <= deadline) return;
    this.stop();
    if (deadline === Number.POSITIVE_INFINITY) return;
    const left = Math.max(ALARM_MIN_MS, deadline - this.#clock.monotonicMs());
    this.#set = { at: deadline, stop: timer(this.#clock, Math.min(left, ALARM_MAX_MS), () => this.#ring()) };
  }

  stop(): void {
    this.#set?.stop();
    this.#set = undefined;
  }

  #ring(): void {
    this.#set = undefined;
    this.watch(this.#expire(this.#clock.monotonicMs()));
  }
}
