import { setTimeout } from "node:timers/promises";

/** Calls `start` on time, however long the work that it has started takes. */
export async function every(periodMs: number, signal: AbortSignal, start: (n: number) => void): Promise<void> {
  const from = performance.now();
  for (let n = 0; !signal.aborted; n++) {
    start(n);
    await pause(from + (n + 1) * periodMs - performance.now(), signal);
  }
}

/** Ends early when the signal aborts. */
export function pause(ms: number, signal: AbortSignal): Promise<void> {
  return setTimeout(Math.max(0, ms), undefined, { signal }).catch(() => undefined);
}
