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
  const look = () => {
    if (log.silenceMs() > SILENCE_MAX_MS) inTouch.abort(noQuorum());
    else if (inTouch.signal.aborted) inTouch = new AbortController();
  };
  const run = async () => {
    while (!stopping.aborted) {
      look();
      await pause(clock, LOOK_MS, stopping);
    }
  };
  void run();
  return {
    refuse: () => refuseIfCutOff(log),
    signal() {
      look();
      return inTouch.signal;
    },
  };
}

/** Throws `no-quorum` if this server is cut off from the log. Failing fast lets the client try another server. */
export function refuseIfCutOff(log: Pick<ReplicatedLog, "silenceMs">): void {
  if (log.silenceMs() > SILENCE_MAX_MS) throw noQuorum();
}
