import type { Clock } from "@steppe/model";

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
