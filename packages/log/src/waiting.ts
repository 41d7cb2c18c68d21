import type { Clock } from "@steppe/model";

/**
 * The value, unless the signal aborts first: then it rejects with what `told` makes of the signal's reason. The work
 * behind the value goes on.
 */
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

/** Lets everybody through who waits when it opens. Those who come later wait for the next time. */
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
 * Between two long steps: resolves when the short requests that arrived during the first are answered. One turn of the
 * event loop does not do: it may end before sockets are polled again, and a second one before the handlers of what that
 * poll read, which the HTTP server defers by a turn or two. Where time is stepped, nobody waits.
 */
export async function giveWay({ afterTurn }: Pick<Clock, "afterTurn"> = { afterTurn: setImmediate }): Promise<void> {
  for (let turn = 0; afterTurn !== undefined && turn < 4; turn++) await new Promise<void>(afterTurn);
}
