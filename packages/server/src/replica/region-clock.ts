import { type Clock, MILLISECOND } from "@steppe/model";
import { eraOf, type StateView } from "@steppe/state";

/** A wall clock is read in whole milliseconds, so it can differ by this much from a reckoning that began at it. */
const ROUNDING_NS = 2 * MILLISECOND;

/**
 * A clock whose `wallNs` is the region's time. That time advances by the machine's monotonic clock, is never behind an
 * applied entry, and jumps only at a `StepTime` command. So a wall clock that jumps changes nothing.
 *
 * Before the first step, in a new region and beside servers of 0.5.0, the region has no time, and each wall clock counts.
 */
export class RegionClock implements Clock {
  readonly monotonicMs: Clock["monotonicMs"];
  readonly after: Clock["after"];
  readonly alarm?: NonNullable<Clock["alarm"]>;
  readonly afterTurn?: NonNullable<Clock["afterTurn"]>;
  readonly #machine: Clock;
  #era: number;
  /** The region's time when the monotonic clock was 0. */
  #originNs = Number.NEGATIVE_INFINITY;

  constructor(machine: Clock, view: Pick<StateView, "time" | "timeStep">) {
    this.monotonicMs = () => machine.monotonicMs();
    this.after = (ms, signal) => machine.after(ms, signal);
    if (machine.alarm) this.alarm = machine.alarm;
    if (machine.afterTurn) this.afterTurn = machine.afterTurn;
    this.#machine = machine;
    this.#era = eraOf(view);
    this.advanceTo(view.time);
  }

  get era(): number {
    return this.#era;
  }

  wallNs(): number {
    return this.#era === 0 ? this.#machine.wallNs() : this.stampNs();
  }

  /** The time for an entry. In era 0 it is never behind the log either, or no lease could expire after a fast clock's entry. */
  stampNs(): number {
    const wallNs = this.#machine.wallNs();
    const reckonedNs = Math.round(this.#originNs + this.monotonicMs() * MILLISECOND);
    if (this.#era === 0) return Math.max(wallNs, reckonedNs);
    return Math.abs(wallNs - reckonedNs) <= ROUNDING_NS ? wallNs : reckonedNs;
  }

  /** The machine's wall clock minus the region's time. */
  skewMs(): number {
    return (this.#machine.wallNs() - this.stampNs()) / MILLISECOND;
  }

  /** Takes note that the region's time is at least `timeNs`. */
  advanceTo(timeNs: number): void {
    this.#originNs = Math.max(this.#originNs, timeNs - this.monotonicMs() * MILLISECOND);
  }

  /** Must be called after each entry, before anything else sees it. */
  follow(view: Pick<StateView, "time" | "timeStep">): void {
    if (eraOf(view) !== this.#era) this.#originNs += view.timeStep?.Offset ?? 0;
    this.#era = eraOf(view);
    this.advanceTo(view.time);
  }
}
