// Limits how many writes of clients a server works on at once. The others wait here, where they cost no time.
//
// 1. More writes at once would not finish sooner. They would only make each turn of the event loop longer, and stand
//    before plans, the reports of nodes and the leader's lease, in the proposer's queue and in the log.
// 2. Writes start in the order of their arrival, a few in each turn, and after new connections.
// 3. While the queue is both long and slow, the newest writes are refused. A refusal costs a good part of a write, and
//    callers may retry at once, so there is only one for every few writes that start. The other writes stay.
// 4. A write is refused once it has waited for half its caller's timeout, and dropped once its caller has gone.
//
// Without the pacing of rule 3, 10,000 writers that retried at once left 37% of the best rate.
import { type Capacity, timer } from "@steppe/concurrency";
import { type Call, type Clock, SteppeError } from "@steppe/model";

/** Enough to fill the two entries that the proposer has in flight. */
const PLACES = 256;
/** A write takes a place for each 16 KiB, but leaves room for others however large it is. */
const PLACE_BYTES = 16 * 1024;
const PLACES_OF_ONE = PLACES / 4;
const PLACES_PER_TURN = 64;
/** A queue that is shorter or faster than this is a burst, and is waited out. */
const BURST = { writes: 1024, waitMs: 1_000 };
const STARTS_PER_REFUSAL = 10;
const SWEEP_MS = 100;

interface Waiting {
  readonly call: Call;
  readonly sinceMs: number;
  start(): void;
  reject(error: unknown): void;
}

export class WriteQueue {
  readonly #capacity: Capacity;
  readonly #clock: Clock;
  #waiting: Waiting[] = [];
  /** The places of the writes that are running. The last to start may exceed `PLACES`. */
  #taken = 0;
  /** The writes that have left the queue to start, since the last sweep. */
  #started = 0;
  #isStartDue = false;
  #isSweepDue = false;

  constructor(capacity: Capacity, clock: Clock) {
    this.#capacity = capacity;
    this.#clock = clock;
  }

  /** Rejects with `overloaded`, or with the reason of the call's signal, without having run `write`. */
  async run<Response>(call: Call, write: () => Promise<Response>): Promise<Response> {
    if (this.#taken < PLACES && this.#waiting.length === 0) this.#taken += placesOf(call);
    else await this.#wait(call);
    try {
      return await write();
    } catch (error) {
      // The proposer has its own queue, and its own refusal.
      if (error instanceof SteppeError && error.code === "overloaded") this.#capacity.refusals.writes += 1;
      throw error;
    } finally {
      this.#taken -= placesOf(call);
      this.#startLater();
    }
  }

  #wait(call: Call): Promise<void> {
    return new Promise((start, reject) => {
      this.#waiting.push({ call, sinceMs: this.#clock.monotonicMs(), start, reject });
      this.#sweepLater();
    });
  }

  #startLater(): void {
    if (this.#isStartDue || this.#waiting.length === 0 || this.#taken >= PLACES) return;
    this.#isStartDue = true;
    const { afterTurn = queueMicrotask } = this.#clock;
    afterTurn(() => this.#capacity.accepts.after(() => this.#start()));
  }

  #start(): void {
    const limit = Math.min(PLACES, this.#taken + PLACES_PER_TURN);
    let count = 0;
    for (const next of this.#waiting) {
      if (this.#taken >= limit) break;
      count += 1;
      if (dropIfGone(next)) continue;
      this.#taken += placesOf(next.call);
      this.#started += 1;
      next.start();
    }
    this.#waiting.splice(0, count);
    this.#isStartDue = false;
    this.#startLater();
  }

  #sweepLater(): void {
    if (this.#isSweepDue || this.#waiting.length === 0) return;
    this.#isSweepDue = true;
    timer(this.#clock, SWEEP_MS, () => this.#sweep());
  }

  #sweep(): void {
    const nowMs = this.#clock.monotonicMs();
    const kept: Waiting[] = [];
    for (const waiting of this.#waiting) {
      if (dropIfGone(waiting)) continue;
      if (nowMs - waiting.sinceMs < waiting.call.timeoutMs / 2) kept.push(waiting);
      else this.#refuse(waiting);
    }
    if (nowMs - (kept[0]?.sinceMs ?? nowMs) >= BURST.waitMs) {
      const count = 1 + Math.floor(this.#started / STARTS_PER_REFUSAL);
      for (const waiting of kept.splice(Math.max(BURST.writes, kept.length - count))) this.#refuse(waiting);
    }
    this.#waiting = kept;
    this.#started = 0;
    this.#isSweepDue = false;
    this.#sweepLater();
  }

  #refuse({ reject }: Waiting): void {
    reject(this.#capacity.refusal("writes"));
  }
}

function placesOf({ bytes = 0 }: Call): number {
  return Math.min(1 + Math.floor(bytes / PLACE_BYTES), PLACES_OF_ONE);
}

function dropIfGone({ call: { signal }, reject }: Waiting): boolean {
  if (signal.aborted) reject(signal.reason);
  return signal.aborted;
}
