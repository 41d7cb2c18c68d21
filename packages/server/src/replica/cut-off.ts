// A server that is cut off from its region's log learns of no change, so nothing may wait for one there. It fails with
// `no-quorum`, on which every client tries another server: blocking queries, stale ones too, event streams, the streams
// of node agents, and the polls of other regions' read replicas. What does not wait for this log goes on: stale reads
// that have an answer, calls for other regions, and streams from a node or of an agent's own log.
//
// A stale blocking query with nothing new is refused too: an unchanged answer would keep its client here, or make it
// spin.
import { pause } from "@steppe/concurrency";
import { noQuorum, type ReplicatedLog, SILENCE_MAX_MS } from "@steppe/log";
import type { Clock } from "@steppe/model";

/** Reports whether this server is cut off from its region's log, in which case clients should use another server. */
export interface CutOff {
  /** Throws `no-quorum` while cut off. */
  refuse(): void;
  /** Returns a signal that aborts with `no-quorum` once the server is cut off. Get a new signal after reconnecting. */
  signal(): AbortSignal;
}

const LOOK_MS = 500;

/** Polls the connection to the log until `stopping` aborts. */
export function watchCutOff(
  { log, clock }: { readonly log: Pick<ReplicatedLog, "silenceMs">; readonly clock: Clock },
  stopping: AbortSignal,
): CutOff {
  let inTouch = new AbortController();
  const run = async () => {
    for (let wasSilent = false; !stopping.aborted; ) {
      const dueMs = clock.monotonicMs() + LOOK_MS;
      await pause(clock, LOOK_MS, stopping);
      // A process that has stood still has not listened. It looks again before it sends all its clients away.
      const hasListened = wasSilent || clock.monotonicMs() < dueMs + LOOK_MS;
      wasSilent = isCutOff(log);
      if (wasSilent && hasListened) inTouch.abort(noQuorum());
    }
  };
  void run();
  return {
    refuse: () => refuseIfCutOff(log),
    signal() {
      if (isCutOff(log)) return AbortSignal.abort(noQuorum());
      if (inTouch.signal.aborted) inTouch = new AbortController();
      return inTouch.signal;
    },
  };
}

/** Throws `no-quorum` if this server is cut off from the log. Failing fast lets the client try another server. */
export function refuseIfCutOff(log: Pick<ReplicatedLog, "silenceMs">): void {
  if (isCutOff(log)) throw noQuorum();
}

export function isCutOff(log: Pick<ReplicatedLog, "silenceMs">): boolean {
  return log.silenceMs() > SILENCE_MAX_MS;
}
