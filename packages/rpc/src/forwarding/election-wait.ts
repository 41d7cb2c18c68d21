// Decides whether a forwarded blocking query, which each server of the region has failed, goes round them again. Pure.
//
// 1. The query waits out a fault that it has seen begin: a lost connection, or a server that waited for its log in
//    vain. Servers that refuse at once have been cut off for longer than an election takes, so the query fails at once.
// 2. A round in which no server was reached is the last, so an unreachable region still fails within seconds.
// 3. A stale query needs no leader. It fails after a refusal, so that a read replica can serve it.
import type { SteppeError } from "@steppe/model";
import { TransportFailure } from "../transport-failure.ts";

export const ROUND_PAUSE_MS = 250;
/** An election of the log's leader takes up to 9 s. */
const ELECTION_MS = 10_000;
/** A refusal that took this long shows that the server waited for its log. */
const WAITED_MS = 1_000;

export class ElectionWait {
  readonly #isStale: boolean;
  #faultBeganMs: number | undefined;
  #isWorthRound = false;

  constructor(isStale: boolean) {
    this.#isStale = isStale;
  }

  /**
   * Records a failed attempt. A `SteppeError` is the refusal of a server that cannot reach its log. `soonestMs` is when
   * an immediate response would have arrived.
   */
  failed(error: SteppeError | TransportFailure, soonestMs: number, nowMs: number): void {
    const isRefusal = !(error instanceof TransportFailure);
    if (isRefusal ? this.#isStale : error.kind !== "lost") return;
    this.#isWorthRound = true;
    // After the first fault, only a server that held the query for long shows that the region had recovered.
    const heldMinMs = this.#faultBeganMs !== undefined ? ELECTION_MS : isRefusal ? WAITED_MS : 0;
    if (Math.max(0, nowMs - soonestMs) >= heldMinMs) this.#faultBeganMs = nowMs;
  }

  /** Ends a round, and returns whether to begin another at `atMs`. */
  takeRound(atMs: number): boolean {
    const isWorthRound = this.#isWorthRound;
    this.#isWorthRound = false;
    return isWorthRound && this.#faultBeganMs !== undefined && atMs < this.#faultBeganMs + ELECTION_MS;
  }
}
