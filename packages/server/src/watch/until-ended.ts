// Ends calls by a signal that all calls of a server share. `AbortSignal.any` would leave a reference in that signal for
// every past call, and adding a listener to a signal takes time for each listener that it has.
import type { Call } from "@steppe/model";

const listenersOf = new WeakMap<AbortSignal, Set<() => void>>();

/** Calls `listener` when `end` aborts, unless the returned function is called first. Throws if it has aborted. */
export function onEnd(end: AbortSignal, listener: () => void): () => void {
  end.throwIfAborted();
  const listeners = listenersOf.get(end) ?? new Set();
  if (!listenersOf.has(end)) {
    listenersOf.set(end, listeners);
    end.addEventListener("abort", () => {
      for (const it of listeners) it();
    });
  }
  listeners.add(listener);
  return () => listeners.delete(listener);
}

/** Runs a call with a signal that also aborts with `end`, and then fails with the reason of `end`. */
export async function callUntil<Response>(
  end: AbortSignal,
  call: Pick<Call, "signal">,
  run: (signal: AbortSignal) => Promise<Response>,
): Promise<Response> {
  const [signal, release] = either(end, call.signal);
  try {
    return await run(signal);
  } catch (error) {
    throw end.reason ?? error;
  } finally {
    release();
  }
}

/** Like `callUntil`, for a stream. */
export async function* streamUntil<Chunk>(
  end: AbortSignal,
  call: Pick<Call, "signal">,
  run: (signal: AbortSignal) => AsyncIterable<Chunk>,
): AsyncGenerator<Chunk, void> {
  const [signal, release] = either(end, call.signal);
  try {
    yield* run(signal);
  } catch (error) {
    throw end.reason ?? error;
  } finally {
    release();
  }
  // An aborted stream may end without an error, which the caller would mistake for a normal end.
  end.throwIfAborted();
}

function either(end: AbortSignal, own: AbortSignal): [signal: AbortSignal, release: () => void] {
  const controller = new AbortController();
  const abort = () => controller.abort(end.reason ?? own.reason);
  const stop = onEnd(end, abort);
  if (own.aborted) abort();
  own.addEventListener("abort", abort);
  const release = () => {
    own.removeEventListener("abort", abort);
    stop();
  };
  return [controller.signal, release];
}
