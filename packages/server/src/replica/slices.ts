import type { Clock, Steps } from "@steppe/model";

/** How long one computation may block the event loop before it yields. */
const SLICE_MS = 10;

/** Runs a generator to completion, yielding to the event loop every `SLICE_MS` so that other requests are served. */
export async function inSlices<T>(steps: Steps<T>, clock: Clock): Promise<T> {
  const { afterTurn } = clock;
  for (let endMs = clock.monotonicMs() + SLICE_MS; ; ) {
    const { done, value } = steps.next();
    if (done === true) return value;
    if (afterTurn === undefined || clock.monotonicMs() < endMs) continue;
    await new Promise<void>(afterTurn);
    endMs = clock.monotonicMs() + SLICE_MS;
  }
}
