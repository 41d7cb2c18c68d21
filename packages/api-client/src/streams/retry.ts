// When a stream that has failed is opened again.
import { ApiError } from "../transport/errors.ts";

const PAUSE_MS = { first: 100, longest: 5_000 };

/** Whether another attempt may work. A refusal, such as for a missing permission or file, would only be repeated. */
export function mayPass(error: unknown): boolean {
  return !(error instanceof ApiError && error.status >= 400 && error.status < 500 && error.status !== 429);
}

/** Grows with the time for which attempts have failed. */
export function pauseMs(failingSince: number): number {
  return Math.min(PAUSE_MS.first + (performance.now() - failingSince) / 4, PAUSE_MS.longest);
}
