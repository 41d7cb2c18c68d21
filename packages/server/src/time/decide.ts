// Decides whether the region's time must be stepped. Pure.
//
// Bounding each entry's time would not be enough, because the leader's own clock would still launch jobs and delete
// tokens. A median of the clocks would not help a lone server. A lone clock is believed after a wait that outlasts a
// correction by NTP; a laptop's time lags for that long after it wakes.
import { SKEW_MAX_MS } from "@steppe/runtime";

/** A wall clock that is at most this far ahead moves the region's time along, without a step. */
export const DRIFT_MAX_MS = SKEW_MAX_MS / 2;
/** How long a clock that no other confirms must differ from the region's time, before it is believed. */
export const LONE_FOR_MS = 120_000;
/** A lone clock is believed at once for a smaller step, which does no harm. Clocks drift that far within days. */
const HARMLESS_MS = 2 * SKEW_MAX_MS;

/**
 * The step that a majority of the clocks asks for, as the least that all of that majority support; 0 if there is none.
 * `skewsMs` has each server's wall clock minus the region's time. A step back needs a larger difference than drift can
 * make, or the two would undo each other for ever.
 */
export function majorityStepMs(skewsMs: readonly number[]): number {
  const ascending = skewsMs.toSorted((a, b) => a - b);
  const half = Math.floor(skewsMs.length / 2);
  const [forwardMs = 0, backMs = 0] = [ascending.at(-half - 1), ascending[half]];
  if (forwardMs > DRIFT_MAX_MS) return forwardMs;
  return backMs < -SKEW_MAX_MS ? backMs : 0;
}

export interface LoneClock {
  readonly stepMs: number;
  /** For how long the clock has asked for this step. */
  readonly forMs: number;
  /** Whether the step makes up for the time in which the region was down, of which no other clock can know. */
  readonly isDowntime: boolean;
}

export function believesLone({ stepMs, forMs, isDowntime }: LoneClock): boolean {
  return isDowntime || Math.abs(stepMs) <= HARMLESS_MS || forMs >= LONE_FOR_MS;
}
