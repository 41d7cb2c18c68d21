import { setMaxListeners } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { latencies, longestGap, type Operation, type Outcome } from "@steppe/checkers";
import { until } from "../until.ts";
import { type FailedAttempt, FailoverClient, type FailoverOptions } from "./failover-client.ts";

/** One write of a `Writer`. Times are from `performance.now()`. */
export interface Written {
  /** With `perSecond`, this is when the write was due, so that a stall also counts for the writes queued behind it. */
  readonly start: number;
  readonly end: number;
  readonly outcome: Outcome;
}

/** What the `write` function of a `Writer` resolves with. The result of `FailoverClient.send` fits this type. */
export interface WriteResult {
  readonly outcome: Outcome;
  /**
   * @internal Overrides fields of this write's record in `Writer.history`, which the checkers read. By default, `call`
   * is the write's number and `result` is null.
   */
  readonly operation?: Partial<Pick<Operation, "client" | "region" | "key" | "call" | "result" | "error">>;
}

/** Options of `Writer`. */
export interface WriterOptions extends FailoverOptions {
  /** Performs write number `n`, in one request or several. If it throws, the writer ends and `stop()` rejects. */
  readonly write: (client: FailoverClient, n: number) => Promise<WriteResult>;
  /** The delay between the end of one write and the start of the next. Default: 10 ms. */
  readonly pauseMs?: number;
  /** Starts writes at this fixed rate instead, with at most 32 in flight. */
  readonly perSecond?: number;
}

/** The limit on concurrent writes with `perSecond`. A server allows 100 connections per client address. */
const PACED_CONNECTIONS = 32;

/** A load generator. It writes from its construction until it is stopped, and records the outcome of each write. */
export class Writer implements AsyncDisposable {
  /** @internal The same objects as `writes`, for the checkers. */
  readonly history: (Operation & Written)[] = [];
  /** All finished writes, in the order in which they finished. */
  readonly writes: Written[] = this.history;
  readonly #client: FailoverClient;
  readonly #stopping = new AbortController();
  readonly #aborting = new AbortController();
  readonly #begun = performance.now();
  readonly #loops: Promise<PromiseSettledResult<void>[]>;
  #count = 0;

  constructor(options: WriterOptions) {
    setMaxListeners(0, this.#stopping.signal, this.#aborting.signal);
    this.#client = new FailoverClient(options, this.#aborting.signal);
    const length = options.perSecond === undefined ? 1 : PACED_CONNECTIONS;
    const loop = () => this.#loop(options).finally(() => this.#stopping.abort());
    this.#loops = Promise.allSettled(Array.from({ length }, loop));
  }

  /** The writes whose outcome is `ok`. */
  get acknowledged(): readonly Written[] {
    return this.writes.filter(({ outcome }) => outcome === "ok");
  }

  get failedAttempts(): readonly FailedAttempt[] {
    return this.#client.failedAttempts;
  }

  /** Resolves when `count` more writes are acknowledged. Rejects after 30 s. */
  async more(count: number): Promise<void> {
    const wanted = this.acknowledged.length + count;
    await until(`${count} more writes`, () => this.acknowledged.length >= wanted);
  }

  /** Returns the latencies, in milliseconds, of the acknowledged writes that started in this period. */
  tookBetween(from: number, to: number): number[] {
    return latencies(this.writes, from, to);
  }

  /** Returns the longest time in this period without an acknowledgement, in milliseconds. */
  longestGap(from: number, to: number): number {
    return longestGap(this.writes, from, to);
  }

  /** Stops writing. Writes in flight get `graceMs` to finish, by default 2 s, and are then aborted. */
  async stop(graceMs = 2_000): Promise<void> {
    this.#stopping.abort();
    const timer = setTimeout(() => this.#aborting.abort(), graceMs);
    const loops = await this.#loops;
    clearTimeout(timer);
    for (const loop of loops) if (loop.status === "rejected") throw loop.reason;
  }

  /** Stops writing at the end of an `await using` scope, as `stop()` does. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
  }

  async #loop({ write, perSecond, pauseMs = 10 }: WriterOptions): Promise<void> {
    const { signal } = this.#stopping;
    for (;;) {
      const n = this.#count++;
      const due = perSecond === undefined ? undefined : this.#begun + (n * 1000) / perSecond;
      const waitMs = due === undefined ? pauseMs : Math.max(0, due - performance.now());
      await sleep(n === 0 ? 0 : waitMs, undefined, { signal }).catch(() => undefined);
      if (signal.aborted) return;
      // A paced write starts when it was due, or now if its timer fired slightly early.
      const start = Math.min(due ?? Number.POSITIVE_INFINITY, performance.now());
      const { outcome, operation } = await write(this.#client, n);
      const end = performance.now();
      const failure = this.failedAttempts.at(-1);
      const error = failure !== undefined && failure.time >= start ? failure.text : undefined;
      const completion = outcome === "ok" ? { result: null } : { error };
      this.history.push({ client: "writer", key: "", call: n, start, end, outcome, ...completion, ...operation });
    }
  }
}
