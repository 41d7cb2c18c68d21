import type { FastifyInstance } from "fastify";
import type { AppContext } from "../request.ts";
import { isAlwaysServed } from "./open-requests.ts";

/** Larger batches would save little additional CPU. */
const BATCH_SIZE = 32;
/** The rest wait for the next turn, so that heartbeats and the log are read in between. */
const TURN_MAX = { requests: 2 * BATCH_SIZE, bodyBytes: 256 * 1024 };

interface Waiting {
  readonly bodyBytes: number;
  proceed(): void;
}

/**
 * Delays handlers until the event loop has read all ready sockets. Requests that arrived together then pass each step
 * together, and their responses are written back to back. That takes a third less CPU than handling each between reads.
 *
 * Under load, more requests arrive meanwhile, so a batch of several waits another event-loop turn as long as it grows.
 */
export function batching(app: FastifyInstance, { capacity }: AppContext): void {
  const waiting: Waiting[] = [];
  const run = (sizeBefore: number): void => {
    if (waiting.length > sizeBefore && waiting.length < BATCH_SIZE) setImmediate(run, waiting.length);
    else capacity.accepts.after(start);
  };
  const start = (): void => {
    const batch = waiting.splice(0, turnLength(waiting));
    if (waiting.length > 0) setImmediate(run, waiting.length);
    for (const { proceed } of batch) proceed();
  };
  app.addHook("preHandler", ({ raw, url }, _reply, proceed) => {
    if (waiting.length >= BATCH_SIZE && isAlwaysServed(url)) return proceed();
    const bodyBytes = Number(raw.headers["content-length"] ?? 0);
    if (waiting.push({ bodyBytes, proceed }) === 1) setImmediate(run, 1);
  });
}

/** At least one. */
function turnLength(waiting: readonly Waiting[]): number {
  let [count, bytes] = [0, 0];
  for (const { bodyBytes } of waiting) {
    count += 1;
    bytes += bodyBytes;
    if (count === TURN_MAX.requests || bytes >= TURN_MAX.bodyBytes) break;
  }
  return count;
}
