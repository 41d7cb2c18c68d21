// Bounds the open requests of a process, whether they came by HTTP or by gRPC.
//
// 1. A request counts as the memory that it holds, so the bound grows with the heap and shrinks as the state fills it.
// 2. `held` requests (blocking queries and streams) leave a reserve for `short` ones, which would never get a turn.
// 3. `vital` calls keep nodes and regions from being taken for lost. They have their own room, which clients cannot fill.
import { type Clock, type Logger, SteppeError } from "@steppe/model";
import { Accepts } from "./accepts.ts";

export type RequestKind = "short" | "held" | "vital";

/** Measured for a blocking query over HTTP. */
const REQUEST_BYTES = 11_000;
/** A message is held as bytes, and decoded. */
const MESSAGE_FACTOR = 3;
/** Shares of the heap's limit. The room is what the state leaves of `usable`, but between `min` and `max`. */
const SHARE = { min: 1 / 16, max: 1 / 3, usable: 0.85, connection: 1 / 4, vital: 1 / 2 };
/** Of the room, and on top of it. */
const RESERVE = 1 / 4;
const WARN_EVERY_MS = 10_000;

const PROBLEMS = {
  connection: "this connection has too many open requests",
  requests: "it has too many open requests",
  writes: "too many writes are waiting",
};

export type Limit = keyof typeof PROBLEMS;

interface HeapSize {
  readonly limitBytes: number;
  readonly liveBytes: number;
}

interface Pool {
  count: number;
  bytes: number;
}

const BOUNDLESS: HeapSize = { limitBytes: Number.POSITIVE_INFINITY, liveBytes: 0 };

export class Capacity {
  readonly accepts: Accepts;
  /** The requests refused since the process started. */
  readonly refusals: Record<Limit, number> = { connection: 0, requests: 0, writes: 0 };
  /** The most open calls on one gRPC connection. */
  readonly callsMax: number;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #heap: HeapSize;
  readonly #pools: Record<RequestKind, Pool> = {
    short: { count: 0, bytes: 0 },
    held: { count: 0, bytes: 0 },
    vital: { count: 0, bytes: 0 },
  };
  /** Shared, because a stack trace would be a large part of a refusal's cost. */
  readonly #errors: Partial<Record<Limit, SteppeError>> = {};
  #warnedMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, logger: Logger, heap: HeapSize = BOUNDLESS) {
    this.accepts = new Accepts(clock);
    this.callsMax = (SHARE.connection * heap.limitBytes) / REQUEST_BYTES;
    this.#clock = clock;
    this.#logger = logger;
    this.#heap = heap;
  }

  /** The number of open requests of clients. */
  get open(): number {
    return this.#pools.short.count + this.#pools.held.count;
  }

  hasRoom(kind: RequestKind): boolean {
    const { limitBytes } = this.#heap;
    const { short, held, vital } = this.#pools;
    if (kind === "vital") return vital.bytes < SHARE.vital * limitBytes;
    const free = Math.max(SHARE.min * limitBytes, SHARE.usable * limitBytes - this.#heap.liveBytes);
    const room = Math.min(free, SHARE.max * limitBytes);
    if (kind === "held") return short.bytes + held.bytes < room;
    // The room may have shrunk below what the held requests have taken.
    return short.bytes + Math.min(held.bytes, room) < (1 + RESERVE) * room;
  }

  /** Counts a request until its ticket is closed, whether or not there is room. */
  enter(kind: RequestKind): Ticket {
    return new Ticket(this.#pools[kind]);
  }

  /** For a request that turns out to be a blocking query or a stream. */
  hold(ticket: Ticket): void {
    ticket.moveTo(this.#pools.held);
  }

  /** Counts a refusal, and returns its error. */
  refusal(limit: Limit): SteppeError {
    this.refusals[limit] += 1;
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#warnedMs >= WARN_EVERY_MS) {
      this.#warnedMs = nowMs;
      this.#logger.warn({ reason: PROBLEMS[limit] }, "refusing requests, because the agent is overloaded");
    }
    this.#errors[limit] ??= new SteppeError("overloaded", `the agent is overloaded: ${PROBLEMS[limit]}; try again`);
    return this.#errors[limit];
  }
}

/** The memory of one open request. */
export class Ticket {
  #pool: Pool;
  /** 0 once closed. */
  #bytes = REQUEST_BYTES;

  constructor(pool: Pool) {
    this.#pool = pool;
    pool.count += 1;
    pool.bytes += REQUEST_BYTES;
  }

  addMessage(length: number): void {
    if (this.#bytes === 0) return;
    this.#bytes += MESSAGE_FACTOR * length;
    this.#pool.bytes += MESSAGE_FACTOR * length;
  }

  moveTo(pool: Pool): void {
    const bytes = this.#bytes;
    if (bytes === 0) return;
    this.close();
    this.#pool = pool;
    this.#bytes = bytes;
    pool.count += 1;
    pool.bytes += bytes;
  }

  /** May be called again. */
  close(): void {
    if (this.#bytes === 0) return;
    this.#pool.count -= 1;
    this.#pool.bytes -= this.#bytes;
    this.#bytes = 0;
  }
}
