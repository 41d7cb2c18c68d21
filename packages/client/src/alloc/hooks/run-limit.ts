import type { Clock } from "@steppe/model";

export const RUN_TOO_LONG = "allocation exceeded max_run_duration";

/** Calls `exceeded` once when an allocation outlasts its group's `max_run_duration`. */
export class RunLimit {
  readonly #clock: Clock;
  readonly #exceeded: () => void;
  #waiting = new AbortController();
  #maxNs = 0;
  isExceeded = false;

  constructor(clock: Clock, exceeded: () => void) {
    this.#clock = clock;
    this.#exceeded = exceeded;
  }

  /** Sets the limit to `maxNs` after the wall time `sinceNs`. A `maxNs` of 0 means no limit. */
  set(maxNs: number, sinceNs: number): void {
    if (maxNs === this.#maxNs) return;
    this.close();
    this.#maxNs = maxNs;
    this.#waiting = new AbortController();
    if (maxNs === 0) return;
    const leftMs = Math.max(0, (sinceNs + maxNs - this.#clock.wallNs()) / 1e6);
    this.#clock.after(leftMs, this.#waiting.signal).then(
      () => {
        this.isExceeded = true;
        this.#exceeded();
      },
      () => undefined,
    );
  }

  close(): void {
    this.#waiting.abort();
  }
}
