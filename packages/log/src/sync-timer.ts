import { timer } from "@steppe/concurrency";
import type { Clock } from "@steppe/model";

/** The resolution of a `SyncTimer`. A longer stall of this process adds only one tick to a sync's time. */
export const SYNC_TICK_MS = 25;
/** A sync's time stays current for this long, or for three times its duration: a slow log syncs less often. */
const CURRENT_MS = 1500;

/** Where a server stores the log: its journal, its NATS node's store, or an embedded log. */
export type DiskName = "journal" | "nats" | "embedded";

/**
 * Measures how long a disk takes to sync. A busy or paused process notices the end of a sync late, which is not the
 * disk's fault, so time counts only while this process's timers fire.
 */
export class SyncTimer {
  readonly disk: DiskName;
  readonly path: string;
  readonly #clock: Clock;
  /** The ticks since the sync in progress began. Undefined if there is none. */
  #ticks: number | undefined;
  #last: { readonly ms: number; readonly beganMs: number; readonly untilMs: number } = {
    ms: 0,
    beganMs: Number.NEGATIVE_INFINITY,
    untilMs: 0,
  };

  constructor(disk: DiskName, path: string, clock: Clock) {
    this.disk = disk;
    this.path = path;
    this.#clock = clock;
  }

  /** The time of the latest completed sync. 0 if there was none recently. */
  get lastMs(): number {
    return this.#clock.monotonicMs() < this.#last.untilMs ? this.#last.ms : 0;
  }

  /** How long ago the latest completed sync began. Infinite before the first. */
  get ageMs(): number {
    return this.#clock.monotonicMs() - this.#last.beganMs;
  }

  /** `lastMs`, or the time of the wait in progress if that is longer. */
  get ms(): number {
    return Math.max(this.lastMs, (this.#ticks ?? 0) * SYNC_TICK_MS);
  }

  /** Times `sync`, unless another is being timed, and returns it. `countOf` says how many syncs it has waited for. */
  time<T>(sync: Promise<T>, countOf: (result: T) => number = () => 1): Promise<T> {
    if (this.#ticks !== undefined) return sync;
    const beganMs = this.#clock.monotonicMs();
    let stop: () => void;
    const tick = (ticks: number) => {
      this.#ticks = ticks;
      stop = timer(this.#clock, SYNC_TICK_MS, () => tick(ticks + 1));
    };
    const end = (count: number) => {
      const nowMs = this.#clock.monotonicMs();
      const ms = Math.min(nowMs - beganMs, ((this.#ticks ?? 0) + 1) * SYNC_TICK_MS);
      if (count > 0) this.#last = { ms: ms / count, beganMs, untilMs: nowMs + Math.max(CURRENT_MS, 3 * ms) };
      this.#ticks = undefined;
      stop();
    };
    tick(0);
    sync.then(
      (result) => end(countOf(result)),
      () => end(0),
    );
    return sync;
  }
}
