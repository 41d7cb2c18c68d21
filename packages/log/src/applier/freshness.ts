import { orAborted } from "@steppe/concurrency";
import type { ReplicatedLog } from "../log.ts";
import type { Proposer } from "../proposer/proposer.ts";

/**
 * Shares queries for the log's last index among concurrent readers, with one query in flight at a time. Readers that
 * arrive during a query share the next query, because the current result may predate their arrival. If the log's leader
 * cannot give a reliable index, a barrier entry is appended instead.
 */
export interface Freshness {
  /** Index of the newest record at some moment after the call. The signal ends the wait only. */
  lastIndex(signal?: AbortSignal): Promise<number>;
}

/** A log that is slower than this is not queried. Its leader answers only between syncs, so queries would pile up. */
const SLOW_MS = 1000;

export function createFreshness(
  log: Pick<ReplicatedLog, "lastIndex">,
  proposer: Pick<Proposer, "barrier" | "latencyMs">,
): Freshness {
  let inFlight: Promise<number> | undefined;
  let next: Promise<number> | undefined;

  const isSlow = () => proposer.latencyMs() > SLOW_MS;
  const ifSlow = (error: unknown) => (isSlow() ? proposer.barrier() : Promise.reject(error));

  const startQuery = () => {
    const query = isSlow() ? proposer.barrier() : log.lastIndex().then((index) => index ?? proposer.barrier(), ifSlow);
    inFlight = query;
    const done = () => {
      if (inFlight === query) inFlight = undefined;
    };
    query.then(done, done);
    return query;
  };

  const startNextQuery = async (previous: Promise<number>) => {
    await previous.catch(() => undefined);
    next = undefined;
    return startQuery();
  };

  return {
    lastIndex(signal) {
      if (signal?.aborted) return Promise.reject(signal.reason);
      let answer: Promise<number>;
      if (inFlight === undefined && next === undefined) answer = startQuery();
      else answer = next ??= startNextQuery(inFlight as Promise<number>);
      return signal === undefined ? answer : orAborted(answer, signal);
    },
  };
}
