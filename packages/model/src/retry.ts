import type { Clock, Random } from "./clock.ts";
import { pause } from "./waiting.ts";

interface Backoff {
  readonly baseMs: number;
  readonly maxMs: number;
}

/** Exponential backoff after `failures` earlier failures, with jitter over its upper half. */
export function backoffMs({ baseMs, maxMs }: Backoff, failures: number, random: Pick<Random, "fraction">): number {
  return Math.min(maxMs, baseMs * 2 ** failures) * (0.5 + random.fraction() / 2);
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
