import type { FastifyInstance } from "fastify";
import type { AppContext } from "../request.ts";

/** Larger batches would save little additional CPU. */
const BATCH_SIZE = 32;
/** The rest wait for the next turn, so that heartbeats and the log are read in between. */
const TURN_MAX = 2 * BATCH_SIZE;

/**
 * Delays handlers until the event loop has read all ready sockets. Requests that arrived together then pass each step
 * together, and their responses are written back to back. That takes a third less CPU than handling each between reads.
 *
 * Under load, more requests arrive meanwhile, so a batch of several waits another event-loop turn as long as it grows.
 */
export function batching(app: FastifyInstance, { capacity }: AppContext): void {
  const waiting: (() => void)[] = [];
  const run = (sizeBefore: number): void => {
    if (waiting.length > sizeBefore && waiting.length < BATCH_SIZE) setImmediate(run, waiting.length);
    else capacity.accepts.after(start);
  };
  const start = (): void => {
    const batch = waiting.splice(0, TURN_MAX);
    if (waiting.length > 0) setImmediate(run, waiting.length);
    for (const proceed of batch) proceed();
  };
  app.addHook("preHandler", (_request, _reply, done) => {
    if (waiting.push(done) === 1) setImmediate(run, 1);
  });
}
