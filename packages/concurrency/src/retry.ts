// The retry policy. A background loop repeats failed work after `RETRY_MS`. A caller that could overload a recovering
// service backs off exponentially. Only code that a request or a deadline waits for sets a shorter interval.
import type { Clock, Random } from "@steppe/model";
import { pause } from "./waiting.ts";

interface Backoff {
  readonly baseMs: number;
  readonly maxMs: number;
}

export const RETRY_MS = 1_000;

/** Doubles with each of the `failures` before this one, up to the maximum. */
export function exponentialMs({ baseMs, maxMs }: Backoff, failures: number): number {
  return Math.min(maxMs, baseMs * 2 ** failures);
}

/** `exponentialMs` with jitter over its upper half. */
export function backoffMs(backoff: Backoff, failures: number, random: Pick<Random, "fraction">): number {
  return exponentialMs(backoff, failures) * (0.5 + random.fraction() / 2);
}

/**
 * Calls `attempt` until it resolves; gives `undefined` if the signal aborts first. `onError` is told how many failures
 * came before, and returns the milliseconds to wait, or throws to give up.
 */
export function retry<T>(
  clock: Pick<Clock, "after">,
  signal: AbortSignal,
  attempt: () => Promise<T>,
  onError: (error: unknown, failures: number) => number,
): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    // Returns no promise, so that a long outage builds no chain of them.
    const run = (failures: number): void => {
      const again = (error: unknown) => {
        if (signal.aborted) return resolve(undefined);
        return pause(clock, onError(error, failures), signal).then(() => run(failures + 1));
      };
      if (signal.aborted) resolve(undefined);
      else new Promise<T>((settle) => settle(attempt())).then(resolve, again).catch(reject);
    };
    run(0);
  });
}
