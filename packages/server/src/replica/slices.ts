import type { Clock, Steps } from "@steppe/model";

/** Longest stretch of one request's work while others wait. */
const SLICE_MS = 10;

/** Runs steps to their end. Between slices of them the event loop has a turn, so that nobody waits for all of it. */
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
