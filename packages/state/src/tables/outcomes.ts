import { Fifo } from "@steppe/concurrency";
import { DAY } from "@steppe/model";
import { Outcome } from "@steppe/proto";

/**
 * How long a request ID is deduplicated, in log time. Far longer than any retry: clients give up within seconds, and
 * forwarding after five.
 */
export const REMEMBER_NS = 10 * 60 * 1e9;
/**
 * How long another region's queued write is deduplicated. The write may wait for a day, and is then retried for another
 * day until a response arrives. The third day allows for clock skew.
 */
export const REMEMBER_LONG_NS = 3 * DAY;
/** The limit on remembered outcomes (about 250 bytes each), which bounds memory under a flood of writes. */
export const REMEMBER_MAX = 262_144;
/** The limit on the total bytes of request IDs and of large outcomes, such as an error message or an ACL policy. */
export const REMEMBER_BYTES_MAX = 128 * 2 ** 20;

export interface Remembered {
  readonly time: number;
  readonly outcome: Outcome;
}

/**
 * The outcomes of recent requests, by request ID. A separate queue holds the eviction order: a `Map` finds its oldest
 * entry only by skipping all deleted entries, which costs a millisecond per write once every write evicts an outcome.
 */
export class OutcomeTable {
  readonly #byRequest: Map<string, StoredOutcome> = new Map();
  readonly #oldestFirst: Fifo<StoredOutcome> = new Fifo();
  readonly #keepNs: number;
  #bytes = 0;

  constructor(keepNs: number = REMEMBER_NS) {
    this.#keepNs = keepNs;
  }

  get size(): number {
    return this.#byRequest.size;
  }

  get(requestId: string): Outcome | undefined {
    return this.#byRequest.get(requestId)?.outcome;
  }

  /** Stores an outcome, and evicts the oldest ones beyond the limits. `requestId` must not be in the table yet. */
  remember(requestId: string, outcome: Outcome, time: number, bytesMax: number = REMEMBER_BYTES_MAX): void {
    this.restore(requestId, { outcome, time });
    while (this.size > 1) {
      const oldest = this.#oldestFirst.peekFront() as StoredOutcome;
      if (this.size <= REMEMBER_MAX && this.#bytes <= bytesMax && oldest.time > time - this.#keepNs) return;
      this.#bytes -= oldest.bytes;
      this.#byRequest.delete(oldest.requestId);
      this.#oldestFirst.shift();
    }
  }

  /** Like `remember`, but evicts nothing. */
  restore(requestId: string, { outcome, time }: Remembered): void {
    const stored = new StoredOutcome(requestId, outcome, time);
    this.#byRequest.set(requestId, stored);
    this.#oldestFirst.push(stored);
    this.#bytes += stored.bytes;
  }

  /** Keeps each outcome's age when the region's time is stepped. */
  shift(offsetNs: number): void {
    for (const stored of this.#byRequest.values()) stored.time += offsetNs;
  }

  /** Oldest first. */
  *entries(): Generator<readonly [requestId: string, remembered: Remembered]> {
    for (const stored of this.#byRequest.values()) yield [stored.requestId, stored];
  }
}

/** A stored outcome. Most outcomes set only a few common fields, and storing just those halves their memory. */
class StoredOutcome implements Remembered {
  readonly requestId: string;
  time: number;
  /** The size that counts against the byte limit. Based on the encoding, so that all replicas evict alike. */
  readonly bytes: number;
  readonly #index: number;
  readonly #evalId: string;
  readonly #evalCreateIndex: number;
  readonly #jobModifyIndex: number;
  readonly #placed: number;
  readonly #fingerprint: string;
  /** The full outcome, kept only if it sets a field other than those above. */
  readonly #whole: Outcome | undefined;

  constructor(requestId: string, outcome: Outcome, time: number) {
    this.requestId = requestId;
    this.time = time;
    this.#index = outcome.Index;
    this.#evalId = outcome.EvalID;
    this.#evalCreateIndex = outcome.EvalCreateIndex;
    this.#jobModifyIndex = outcome.JobModifyIndex;
    this.#placed = outcome.Placed;
    this.#fingerprint = outcome.Fingerprint;
    this.#whole = hasRareFields(outcome) ? outcome : undefined;
    this.bytes = requestId.length + (this.#whole ? Outcome.encode(outcome).finish() : outcome.Fingerprint).length;
  }

  get outcome(): Outcome {
    if (this.#whole !== undefined) return this.#whole;
    return {
      ...Outcome.create(),
      Index: this.#index,
      EvalID: this.#evalId,
      EvalCreateIndex: this.#evalCreateIndex,
      JobModifyIndex: this.#jobModifyIndex,
      Placed: this.#placed,
      Fingerprint: this.#fingerprint,
    };
  }
}

/** Whether the outcome sets a field that the compact form lacks. */
function hasRareFields(it: Outcome): boolean {
  return (
    it.Refusal !== undefined ||
    it.Warnings.length > 0 ||
    it.JobID !== "" ||
    it.RejectedNodes.length > 0 ||
    it.Term !== 0 ||
    it.EvalIDs.length > 0 ||
    it.DeploymentModifyIndex !== 0 ||
    it.RevertedJobVersion !== undefined ||
    it.Updated ||
    it.JobCreateIndex !== 0 ||
    it.VersionTag !== undefined ||
    it.Removed !== 0 ||
    it.Conflict ||
    it.Rollout !== 0 ||
    it.QueuedWriteID !== "" ||
    it.AclWritten !== undefined
  );
}
