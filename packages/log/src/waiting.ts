import type { Clock } from "@steppe/model";

/** Waits for `value`, or rejects with `told(signal.reason)` if the signal aborts first. Does not cancel the work. */
export function orAborted<T>(
  value: Promise<T>,
  signal: AbortSignal,
  told: (reason: unknown) => unknown = (reason) => reason,
): Promise<T> {
  return new Promise((resolve, reject) => {
    const stop = () => reject(told(signal.reason));
    if (signal.aborted) stop();
    signal.addEventListener("abort", stop, { once: true });
    value.then(resolve, reject).finally(() => signal.removeEventListener("abort", stop));
  });
}

/** A condition variable: `open` wakes all current waiters, and later waiters wait for the next `open`. */
export interface SignalGate {
  open(): void;
  /** Resolves at the next `open`, or when the signal aborts. */
  wait(signal: AbortSignal): Promise<void>;
}

export function createSignalGate(): SignalGate {
  const waiting = new Set<() => void>();
  return {
    open() {
      for (const pass of waiting) pass();
    },
    wait(signal) {
      return new Promise((resolve) => {
        const pass = () => {
          waiting.delete(pass);
          signal.removeEventListener("abort", pass);
          resolve();
        };
        if (signal.aborted) return resolve();
        waiting.add(pass);
        signal.addEventListener("abort", pass, { once: true });
      });
    },
  };
}

/**
 * Yields between two long steps, so that short requests that arrived during the first step get their responses. This
 * takes several event loop turns: the first may end before sockets are polled, and the HTTP server defers its handlers
 * by another turn or two. Does not wait under a simulated clock.
 */
export async function yieldToRequests(
  { afterTurn }: Pick<Clock, "afterTurn"> = { afterTurn: setImmediate },
): Promise<void> {
  for (let turn = 0; afterTurn !== undefined && turn < 4; turn++) await new Promise<void>(afterTurn);
}
