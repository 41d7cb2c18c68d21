// Waiting on a clock: every loop, deadline and timer of the product goes through these.
import type { Clock } from "@steppe/model";

/** One reason for all: the default one is a new exception with its stack trace. */
const STOPPED = new Error("wait cancelled");

/** Calls `ring` after `ms`, unless the function returned is called first. */
export function timer(clock: Clock, ms: number, ring: () => void): () => void {
  if (clock.alarm !== undefined) return clock.alarm(ms, ring);
  const stopped = new AbortController();
  clock.after(ms, stopped.signal).then(ring, () => undefined);
  return () => stopped.abort(STOPPED);
}

/** Resolves after `ms`, or as soon as the signal aborts, with whether the whole time has passed. Never rejects. */
export function pause(clock: Pick<Clock, "after">, ms: number, signal: AbortSignal): Promise<boolean> {
  return clock.after(ms, signal).then(
    () => true,
    () => false,
  );
}

/** Does `work` under a signal that aborts with the reason `late` once `ms` have passed. */
export function within<T>(
  clock: Clock,
  ms: number,
  late: () => Error,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const deadline = new AbortController();
  const stop = timer(clock, ms, () => deadline.abort(late()));
  return work(deadline.signal).finally(stop);
}

/** Waits for `value`, or rejects with `errorOf(signal.reason)` if the signal aborts first. Does not cancel the work. */
export function orAborted<T>(
  value: Promise<T>,
  signal: AbortSignal,
  errorOf: (reason: unknown) => unknown = (reason) => reason,
): Promise<T> {
  return new Promise((resolve, reject) => {
    const stop = () => reject(errorOf(signal.reason));
    if (signal.aborted) stop();
    signal.addEventListener("abort", stop, { once: true });
    value.then(resolve, reject).finally(() => signal.removeEventListener("abort", stop));
  });
}

/** Like `orAborted`, but an abort resolves with undefined. */
export function untilAborted<T>(value: Promise<T>, signal: AbortSignal): Promise<T | undefined> {
  return orAborted(value, signal, () => STOPPED).catch((error) =>
    error === STOPPED ? undefined : Promise.reject(error),
  );
}
