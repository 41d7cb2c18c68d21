/**
 * Blocks use of the log after a break (a lost connection or a leader change) until the log is verified. During a break,
 * the log may have lost its tail or been restored from a backup. A lagging server cannot detect that alone, because the
 * missing entries may have been acknowledged by another server.
 *
 * 1. The fence is up at startup and after each break. While it is up, no records are read into the journal, no appends
 *    are sent, and the log's last index is not reported.
 * 2. The fence comes down once the log matches this server's position and the positions that the other servers report.
 *    Servers that do not respond within a second are skipped. While appends are stalled, the servers are polled in
 *    advance, so that this second overlaps NATS's election instead of following it.
 * 3. If entries stay missing for longer than an election takes, this server also considers the log lost. It then
 *    selects a log anew with the other servers (`select-log.ts`), using the report that revealed the loss as evidence.
 *
 * A reported position must stay true, so a server reports only once all records that it has read are in its journal.
 */

import { pause, timer } from "@steppe/concurrency";
import { AppendError, createSignalGate, LogGapError, noQuorum, type RegionLog, type Report } from "@steppe/log";
import type { Logger } from "@steppe/model";
import { judge, type ObservedLog } from "./decide.ts";
import { type PollDeps, pollOthers } from "./others.ts";

/** How long entries must be missing before the log counts as lost. A newly elected leader may still be catching up. */
export const LOSS_GRACE_MS = 5000;
const RETRY_MS = 50;
/** How long an append waits for the fence to come down before it is rejected unsent. */
const HOLD_MS = 1000;
/** How long a query waits for the fence to come down. Matches the log's own query timeout. */
const QUERY_TIMEOUT_MS = 5000;
/** Appends that stall for this long suggest a coming leader change, so the other servers are polled in advance. */
const STALLED_MS = 500;
/** How long a server that missed a poll counts as absent: until the next poll would have ended. */
const ABSENT_MS = 1200;

export interface FenceDeps extends PollDeps {
  readonly log: Pick<RegionLog, "identity" | "span" | "markAt" | "onBreak" | "silenceMs">;
  readonly logger: Logger;
  /** Resolves with this server's position once no journal write is in flight. */
  own(): Promise<Report>;
}

export class Fence {
  readonly #deps: FenceDeps;
  readonly #down = createSignalGate();
  readonly #stopListening: () => void;
  /** Number of lost connections and leader changes so far. */
  #breaks = 0;
  #why = "this server is starting";
  /** Set while the log is trusted, and aborted at the next break. Undefined while the fence is up. */
  #trusted: AbortController | undefined;
  #closed = false;
  /** Cancels stall detection, which runs from the start of an append until an append succeeds. */
  #stopWatching: (() => void) | undefined;
  #absent: { readonly names: readonly string[]; readonly untilMs: number } = { names: [], untilMs: 0 };

  constructor(deps: FenceDeps) {
    this.#deps = deps;
    this.#stopListening = deps.log.onBreak((why) => this.#raise(why));
  }

  get isUp(): boolean {
    return this.#trusted === undefined;
  }

  /**
   * Verifies the log and lowers the fence. Only the log's single reader calls this. Resolves with a signal that aborts
   * at the next break, or rejects with `LogGapError` if the log is lost.
   */
  async pass(signal: AbortSignal): Promise<AbortSignal> {
    const { clock, logger } = this.#deps;
    const startedMs = clock.monotonicMs();
    let breaks: number;
    do {
      breaks = this.#breaks;
      await this.#compare(signal);
    } while (breaks !== this.#breaks);
    logger.info(
      { why: this.#why, ms: Math.round(clock.monotonicMs() - startedMs) },
      "verified the log against the servers' journals",
    );
    this.#endWatch();
    this.#trusted = new AbortController();
    this.#down.open();
    return this.#trusted.signal;
  }

  /** Calls `send` once the fence is down. Rejects with a "refused" `AppendError` if it stays up for `HOLD_MS`. */
  async append(send: () => Promise<number>, signal?: AbortSignal): Promise<number> {
    this.#stopWatching ??= this.#watchForStall();
    if (this.isUp && !(await this.#isDownWithin(HOLD_MS, signal))) {
      throw new AppendError("refused", `the log is being verified against the servers' journals: ${this.#why}`);
    }
    const index = await send();
    this.#endWatch();
    return index;
  }

  /** Runs a query of the log once the fence is down. Rejects with `no-quorum` if it stays up for `QUERY_TIMEOUT_MS`. */
  async query<T>(ask: () => Promise<T>, signal?: AbortSignal): Promise<T> {
    for (;;) {
      if (this.isUp && !(await this.#isDownWithin(QUERY_TIMEOUT_MS, signal))) throw noQuorum();
      const breaks = this.#breaks;
      const answer = await ask();
      // Retry if a break occurred during the query, because the response may come from an unverified log.
      if (breaks === this.#breaks || this.#closed) return answer;
    }
  }

  close(): void {
    this.#closed = true;
    this.#endWatch();
    this.#stopListening();
    this.#down.open();
  }

  #watchForStall(): () => void {
    let polling: AbortController | undefined;
    const stopTimer = timer(this.#deps.clock, STALLED_MS, () => {
      polling = new AbortController();
      // Polling rejects when it is cancelled or the bus is closed.
      this.#pollAhead(polling.signal).catch(() => undefined);
    });
    return () => {
      stopTimer();
      polling?.abort();
    };
  }

  #endWatch(): void {
    this.#stopWatching?.();
    this.#stopWatching = undefined;
  }

  async #pollAhead(signal: AbortSignal): Promise<void> {
    const { clock, log, others } = this.#deps;
    while (!signal.aborted && !this.#closed) {
      const wasInTouch = log.silenceMs() === 0;
      const heard = await pollOthers(this.#deps, signal);
      // A server that is still selecting its log responds only on the bus, so a poll without the bus proves nothing.
      const asked = wasInTouch && log.silenceMs() === 0 ? others.known().names : [];
      const names = asked.filter((name) => !heard.some((it) => it.name === name));
      this.#absent = { names, untilMs: clock.monotonicMs() + ABSENT_MS };
      if (names.length === 0) await pause(clock, STALLED_MS, signal);
    }
  }

  #raise(why: string): void {
    this.#breaks++;
    this.#why = why;
    this.#trusted?.abort();
    this.#trusted = undefined;
  }

  /** Waits up to `ms` for the fence to come down. Also true after `close`, so that the log raises its own error. */
  async #isDownWithin(ms: number, signal: AbortSignal | undefined): Promise<boolean> {
    const { clock } = this.#deps;
    const late = new AbortController();
    const stopTimer = timer(clock, ms, () => late.abort());
    const stop = signal === undefined ? late.signal : AbortSignal.any([signal, late.signal]);
    while (this.isUp && !this.#closed && !stop.aborted) await this.#down.wait(stop);
    stopTimer();
    signal?.throwIfAborted();
    return !this.isUp || this.#closed;
  }

  /** Resolves once the log matches all reported positions, or at the next break. Rejects if the log is lost. */
  async #compare(signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#deps;
    const breaks = this.#breaks;
    const own = await this.#deps.own();
    const absent = clock.monotonicMs() < this.#absent.untilMs ? this.#absent.names : [];
    let others = await pollOthers(this.#deps, signal, absent);
    let suspectedSince: number | undefined;
    while (breaks === this.#breaks) {
      try {
        const gap = await this.#findGap([own, ...others], signal);
        if (gap === undefined) return;
        const now = clock.monotonicMs();
        suspectedSince ??= now;
        if (now - suspectedSince >= LOSS_GRACE_MS) throw gap;
        logger.debug({ why: gap.message }, "the log does not hold what its servers do, so far");
        const heard = await pollOthers(this.#deps, signal);
        // Keep the earlier reports of silent servers: a server that finds the log lost is silent while it restarts.
        others = [...heard, ...others.filter(({ name }) => !heard.some((it) => it.name === name))];
      } catch (error) {
        if (error instanceof LogGapError) throw error;
        signal.throwIfAborted();
        // A leaderless NATS cluster is no evidence of lost entries, so restart the grace period.
        suspectedSince = undefined;
        logger.debug({ err: error }, "cannot look at the log now");
      }
      await clock.after(RETRY_MS, signal);
    }
  }

  async #findGap(reports: readonly Report[], signal: AbortSignal): Promise<LogGapError | undefined> {
    const span = await this.#deps.log.span(signal);
    for (const report of reports) {
      const { position } = report;
      const isOwn = report === reports[0];
      const who = isOwn ? undefined : report.name;
      const verdict = judge(position, span && (await this.#observe(span, position.last, signal)), who);
      if (verdict.kind === "lost") return new LogGapError(verdict.why, isOwn ? undefined : report);
    }
    return undefined;
  }

  async #observe(span: { first: number; last: number }, index: number, signal: AbortSignal): Promise<ObservedLog> {
    const { log } = this.#deps;
    const { first, last } = span;
    const has = index > log.identity.base && first <= index && index <= last;
    return { identity: log.identity, first, last, mark: has ? await log.markAt(index, signal) : undefined };
  }
}
