import { Alarm, retry } from "@steppe/concurrency";
import type { Propose } from "@steppe/server";
import {
  claimAtMs,
  decideHolder,
  type HeldLease,
  type LeaseTiming,
  type SeenLease,
  safeUntilMs,
  see,
  seeAtStart,
  stretchedTtlMs,
  timingOf,
} from "./decide.ts";
import type { LeaseDeps, LeaseOptions } from "./deps.ts";

/** Runs the leader's duties for one term, until the signal aborts. Rejects if this server cannot perform them. */
export type OnGain = (term: number, signal: AbortSignal) => Promise<void>;

/**
 * Leader election through a lease in the log: claims, renews and releases the lease for this server.
 *
 * 1. Duties start after an acknowledged claim. They stop at a refused renewal, a higher term in the applied log, the
 *    lease's expiry by the local monotonic clock, or `stop`, whichever comes first.
 * 2. The holder counts the TTL from before it sent the claim, and never uses the last tenth. So the holder stops before
 *    another server starts, whatever their wall clocks say: a claimant waits out the lease that it last saw, and its
 *    claim names that lease's log index. The claim is refused if the lease has changed since.
 * 3. If rule 2 fails, the term in each command fences off the old holder. Rule 2 fails for a suspended process, and for
 *    a server that starts with a fast wall clock while the holder is cut off from the log (`seeAtStart`).
 * 4. A claim carries the digest of the claimant's state, against which every replica verifies its own state.
 * 5. A claim or renewal that is committed only after an outage leaves a lease that no server acts on. The named holder
 *    releases that lease, so that no server has to wait for its expiry.
 * 6. An unfit holder releases the lease, and an unfit server claims one TTL after the others. If it gets back the lease
 *    that it has released, no better server could lead, so it keeps the lease. Winning a claim shows less: after an
 *    outage of the log, all servers claim at once.
 * 7. Each claim and renewal asks for a TTL that suits the log's latency, so a slow log causes no elections. A renewal can
 *    therefore shorten the lease, and the holder assumes that it has from the moment it is sent. A retry repeats the
 *    renewal's request ID, so that an earlier, shorter renewal cannot take effect after a later one.
 */
export class Leadership {
  readonly #options: LeaseOptions;
  readonly #deps: LeaseDeps;
  readonly #onGain: OnGain;
  readonly #timing: LeaseTiming;
  readonly #alarm: Alarm = new Alarm();
  readonly #stopping: AbortController = new AbortController();
  /** Set by `start`. An earlier sight would miss the changes until then, and every claim would be refused. */
  #seen!: SeenLease;
  #held: HeldLease | undefined;
  #running: Promise<void> | undefined;
  /** Until the first claim, a lease in this server's name belongs to an earlier process, which may still run. */
  #hasClaimed = false;
  /** The TTL of the last claim or renewal. */
  #ttlMs = 0;

  constructor(options: LeaseOptions, deps: LeaseDeps, onGain: OnGain) {
    this.#options = options;
    this.#deps = deps;
    this.#onGain = onGain;
    this.#timing = timingOf(options.ttlMs ?? TTL_MS);
  }

  /** The current term if this server is the leader, otherwise undefined. */
  get term(): number | undefined {
    return this.#held?.term;
  }

  start(): void {
    this.#running ??= this.#run();
  }

  /** Stops the leader's duties, releases the lease if this server holds it, and resolves when both are done. */
  async stop(): Promise<void> {
    this.#stopping.abort();
    await this.#running;
  }

  async #run(): Promise<void> {
    const { view, clock, onApplied } = this.#deps;
    this.#seen = seeAtStart(view, this.#options.holder, clock.wallNs(), clock.monotonicMs(), this.#timing);
    const unsubscribe = onApplied(({ changes }) => {
      if (!changes.lease) return;
      this.#seen = see(view.lease, view.time, clock.monotonicMs());
      this.#alarm.ring();
    });
    try {
      while (!this.#stopping.signal.aborted) {
        await this.#untilClaimable();
        const isLastResort = this.#seen.free && this.#seen.holder === this.#options.holder;
        const held = await this.#claim();
        if (held !== undefined) await this.#lead(held, isLastResort);
      }
    } finally {
      unsubscribe();
    }
  }

  async #untilClaimable(): Promise<void> {
    const { clock, random } = this.#deps;
    const { signal } = this.#stopping;
    const jitter = this.#options.isAlone ? 0 : random.fraction();
    for (;;) {
      const isFit = this.#deps.unfit?.() === undefined;
      const waitMs = claimAtMs(this.#seen, jitter, this.#timing) - clock.monotonicMs();
      if (waitMs + (isFit ? 0 : this.#timing.ttlMs) <= 0 || signal.aborted) return;
      if (this.#isAbandoned()) {
        await this.#release(this.#seen.term);
        if (isFit) return;
      }
      // An unfit server looks again soon, because it may become fit.
      await this.#alarm.wait(clock, isFit ? waitMs : this.#timing.retryMs, signal);
    }
  }

  /**
   * Whether the log names this server as the lease holder although it is not leading, as when its claim was committed
   * only after an outage. Not called while leading.
   */
  #isAbandoned(): boolean {
    return this.#hasClaimed && !this.#seen.free && this.#seen.holder === this.#options.holder;
  }

  async #claim(): Promise<HeldLease | undefined> {
    const { clock, logger, propose } = this.#deps;
    if (this.#stopping.signal.aborted) return undefined;
    const sentMs = clock.monotonicMs();
    const ttlMs = this.#nextTtlMs();
    this.#hasClaimed = true;
    try {
      const endMs = safeUntilMs(sentMs, ttlMs);
      const outcome = await propose(this.#claimOf(0, ttlMs), {
        signal: this.#stopping.signal,
        timeoutMs: endMs - sentMs,
      });
      if (outcome.Refusal === undefined && clock.monotonicMs() < endMs) return this.#hold(outcome.Term, sentMs, ttlMs);
      logger.debug({ reason: outcome.Refusal?.Message ?? "acknowledged too late" }, "lease claim refused");
    } catch (error) {
      if (this.#stopping.signal.aborted) return undefined;
      logger.warn({ err: error }, "lease claim failed");
    }
    const pauseMs = sentMs + this.#timing.retryMs - clock.monotonicMs();
    if (pauseMs > 0) await new Alarm().wait(clock, pauseMs, this.#stopping.signal);
    return undefined;
  }

  #nextTtlMs(): number {
    this.#ttlMs = stretchedTtlMs(this.#timing, this.#deps.latencyMs?.() ?? 0, this.#ttlMs);
    return this.#ttlMs;
  }

  #hold(term: number, sentMs: number, ttlMs: number): HeldLease {
    return { term, endMs: safeUntilMs(sentMs, ttlMs), renewing: false, renewAtMs: sentMs + this.#timing.renewAfterMs };
  }

  async #lead(held: HeldLease, isLastResort: boolean): Promise<void> {
    const { logger } = this.#deps;
    const ended = new AbortController();
    this.#held = held;
    logger.info({ term: held.term }, "leading");
    const duties = this.#onGain(held.term, ended.signal).catch((error) => {
      if (ended.signal.aborted) return;
      logger.error({ err: error, term: held.term }, "leader duties failed");
      ended.abort(error);
      this.#alarm.ring();
    });
    const reason = await this.#keep(ended, isLastResort);
    this.#held = undefined;
    ended.abort(new Error(reason));
    logger.info({ term: held.term, reason }, "no longer leading");
    await duties;
    if (this.#seen.term === held.term) await this.#release(held.term);
  }

  /** Renews the lease until leadership ends, and resolves with the reason why it ended. */
  async #keep(ended: AbortController, isLastResort: boolean): Promise<string> {
    const { clock } = this.#deps;
    for (let mayStayUnfit = isLastResort; ; ) {
      if (this.#stopping.signal.aborted) return "stopping";
      if (ended.signal.aborted) return String(ended.signal.reason);
      const unfit = this.#deps.unfit?.();
      if (unfit === undefined) mayStayUnfit = false;
      else if (!mayStayUnfit) return unfit;
      const held = this.#held as HeldLease;
      const action = decideHolder(held, this.#seen, clock.monotonicMs());
      if (action.kind === "resign") return action.reason;
      if (action.kind === "renew") void this.#renew(held, ended);
      else await this.#alarm.wait(clock, action.ms, this.#stopping.signal);
    }
  }

  /** Retries one renewal until it has an outcome, or leadership has ended. */
  async #renew(held: HeldLease, ended: AbortController): Promise<void> {
    const { clock, random, logger, propose } = this.#deps;
    const { term } = held;
    const sentMs = clock.monotonicMs();
    const ttlMs = this.#nextTtlMs();
    this.#held = { ...held, endMs: Math.min(held.endMs, safeUntilMs(sentMs, ttlMs)), renewing: true };
    const renewal = this.#claimOf(term, ttlMs);
    const options = { requestId: random.id(), signal: ended.signal, timeoutMs: this.#timing.renewAfterMs };
    const outcome = await retry(
      clock,
      ended.signal,
      () => propose(renewal, options),
      (err) => {
        logger.warn({ err, term }, "lease renewal failed");
        return this.#timing.retryMs;
      },
    );
    if (outcome === undefined || this.#held?.term !== term) return;
    if (outcome.Refusal === undefined) this.#held = this.#hold(term, sentMs, ttlMs);
    else ended.abort(new Error(outcome.Refusal.Message));
    this.#alarm.ring();
  }

  #claimOf(Term: number, ttlMs: number): Parameters<Propose>[0] {
    const { holder: Holder, address: Address, httpAddress: HTTPAddress } = this.#options;
    const { view, digest } = this.#deps;
    // Replicas compare the claim's digest with that of their own state. Before the first entry there is no state, and
    // replicas record the digest of index 0 as 0.
    const Digest = view.index === 0 ? 0 : digest();
    const compared = { DigestIndex: view.index, Digest };
    const SeenIndex = Term === 0 ? this.#seen.index : undefined;
    return {
      $case: "ClaimLease",
      value: { Holder, Address, HTTPAddress, TTL: ttlMs * 1e6, Term, ...compared, SeenIndex },
    };
  }

  /** Releases the lease, so that other servers need not wait for it to expire. A failure costs only that wait. */
  async #release(term: number): Promise<void> {
    const { propose, logger } = this.#deps;
    try {
      await propose({ $case: "ReleaseLease", value: { Term: term, Successor: "" } }, { timeoutMs: this.#timing.ttlMs });
    } catch (error) {
      logger.warn({ err: error, term }, "lease release failed; the lease will expire");
    }
  }
}

const TTL_MS = 3000;
