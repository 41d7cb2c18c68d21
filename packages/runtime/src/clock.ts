import type { Clock } from "@steppe/model";

/** About 25 days. `setTimeout` fires at once for anything longer, such as a long Vault lease. */
const TIMER_MS_MAX = 2 ** 31 - 1;

/** The clock of the machine. Pending timers keep the process alive only while `after` is awaited with no signal. */
export function createClock(): Clock {
  return {
    monotonicMs: () => performance.now(),
    wallNs: () => Date.now() * 1e6,
    alarm,
    afterTurn: (work) => void setImmediate(work),
    after: (ms, signal) =>
      new Promise((resolve, reject) => {
        if (signal?.aborted) return reject(signal.reason);
        const stop = () => {
          cancel();
          reject(signal?.reason);
        };
        const cancel = alarm(ms, () => {
          signal?.removeEventListener("abort", stop);
          resolve();
        });
        signal?.addEventListener("abort", stop, { once: true });
      }),
  };
}

/** Returns a function that cancels it. */
function alarm(ms: number, ring: () => void): () => void {
  let timer: NodeJS.Timeout;
  const wait = (leftMs: number): void => {
    timer = leftMs > TIMER_MS_MAX ? setTimeout(wait, TIMER_MS_MAX, leftMs - TIMER_MS_MAX) : setTimeout(ring, leftMs);
  };
  wait(ms);
  return () => clearTimeout(timer);
}
