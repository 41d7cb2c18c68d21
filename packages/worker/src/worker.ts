import { Alarm, backoffMs } from "@steppe/concurrency";
import {
  BrokerAckRequest,
  type BrokerDelivery,
  BrokerDequeueRequest,
  BrokerDequeueResponse,
  BrokerLeave,
  BrokerTouch,
} from "@steppe/proto";
import { SUBJECTS } from "@steppe/server";
import { LOG_VERSION } from "@steppe/state";
import { CpuSlices } from "./cpu-slices.ts";
import { type WorkerDeps, type WorkerOptions, type WorkerSettings, workerSettings } from "./deps.ts";
import { PlanLock } from "./plan-lock.ts";
import { processEvaluation, type Shared } from "./process.ts";

export interface WorkerStats {
  /** The number of evaluations being processed. */
  readonly inHand: number;
  readonly processed: number;
  /** The number of evaluations that were returned to the broker for redelivery. */
  readonly failed: number;
}

/**
 * Processes evaluations in batches, `pipeline` batches at a time. Scheduling is synchronous, so some evaluations are
 * scheduled while the plans of others are in flight. The broker ensures that they belong to different jobs.
 *
 * Each batch is requested under its own worker ID. The worker sends a keep-alive ("touch") for that ID when the batch
 * arrives, and periodically until the batch is done. So the broker detects a lost response or a dead worker, and
 * redelivers within seconds. A stopping worker notifies the broker, and still processes batches already sent.
 */
export class Worker {
  readonly #deps: WorkerDeps;
  readonly #settings: WorkerSettings;
  readonly #stopping: AbortController = new AbortController();
  readonly #idle: AbortController = new AbortController();
  /** Aborts once this worker is stopping and the broker has had time to respond to its open requests. */
  readonly #left: AbortController = new AbortController();
  /** The worker IDs of the open dequeue requests. Each request has its own ID. */
  readonly #waiting: Set<string> = new Set();
  /** The worker IDs of the batches being processed. */
  readonly #inHand: Set<string> = new Set();
  readonly #shared: Shared;
  /** Aborts when a new leadership term begins, because the old leader's broker will deliver nothing more. */
  #termOver: AbortController = new AbortController();
  /** Cancels dequeue requests. Created once per term, because `AbortSignal.any` costs more than a request does. */
  #asking: AbortSignal = AbortSignal.any([this.#left.signal, this.#termOver.signal]);
  /** Cancels the waits between requests when the worker stops or the term ends. */
  #resting: AbortSignal = AbortSignal.any([this.#stopping.signal, this.#termOver.signal]);
  #term = 0;
  #asked = 0;
  #evaluationsInHand = 0;
  /** The highest log index that any delivery has required this replica to reach (`WaitIndex`). */
  #requiredIndex = 0;
  #processed = 0;
  #failed = 0;
  #running: Promise<unknown> | undefined;

  constructor(options: WorkerOptions, deps: WorkerDeps) {
    this.#settings = workerSettings(options);
    this.#deps = deps;
    this.#shared = { turns: new PlanLock(), slices: new CpuSlices(deps.clock, deps.givesWay) };
  }

  stats(): WorkerStats {
    return { inHand: this.#evaluationsInHand, processed: this.#processed, failed: this.#failed };
  }

  start(): void {
    this.#running ??= this.#run();
  }

  /** Resolves once the evaluations already delivered to this worker are processed. */
  async stop(): Promise<void> {
    if (!this.#stopping.signal.aborted) this.#leave();
    await this.#running;
  }

  #leave(): void {
    const { bus, clock } = this.#deps;
    this.#stopping.abort();
    const WorkerIDs = [...this.#waiting];
    if (WorkerIDs.length > 0) bus.publish(SUBJECTS.leave, BrokerLeave.encode({ WorkerIDs }).finish());
    void new Alarm().wait(clock, LEAVE_MS, this.#idle.signal).then(() => this.#left.abort());
  }

  async #run(): Promise<void> {
    const { view, onApplied } = this.#deps;
    this.#term = view.lease?.Term ?? 0;
    const unsubscribe = onApplied(({ changes }) => {
      if (changes.lease) this.#seeTerm(view.lease?.Term ?? 0);
    });
    const touching = this.#touch();
    await Promise.all(Array.from({ length: this.#settings.pipeline }, () => this.#work()));
    this.#idle.abort();
    await touching;
    unsubscribe();
  }

  #seeTerm(term: number): void {
    if (term === this.#term) return;
    this.#term = term;
    this.#termOver.abort();
    this.#termOver = new AbortController();
    this.#asking = AbortSignal.any([this.#left.signal, this.#termOver.signal]);
    this.#resting = AbortSignal.any([this.#stopping.signal, this.#termOver.signal]);
  }

  async #work(): Promise<void> {
    const { signal } = this.#stopping;
    let failures = 0;
    while (!signal.aborted) {
      const name = `${this.#settings.name}/${this.#asked++}`;
      const termOver = this.#termOver.signal;
      const resting = this.#resting;
      try {
        // Request nothing while this replica lags, so that the evaluations go to other workers.
        await this.#deps.waitFor(this.#requiredIndex, resting);
        const deliveries = await this.#dequeue(name, this.#asking);
        failures = 0;
        if (deliveries.length > 0) await this.#process(name, deliveries);
      } catch (error) {
        if (!resting.aborted) {
          this.#deps.logger.debug({ err: error }, "no broker answers");
          await new Alarm().wait(this.#deps.clock, backoffMs(BACKOFF, failures++, this.#deps.random), resting);
        }
        if (termOver.aborted) failures = 0;
      }
    }
  }

  async #dequeue(name: string, signal: AbortSignal): Promise<readonly BrokerDelivery[]> {
    const { types, waitMs, batch: Max } = this.#settings;
    const asked = { WorkerID: name, Types: [...types], WaitMs: waitMs, Confirms: true, Max, LogVersion: LOG_VERSION };
    const request = BrokerDequeueRequest.encode(asked).finish();
    this.#waiting.add(name);
    try {
      const answer = await this.#deps.bus.request(SUBJECTS.dequeue, request, waitMs + ANSWER_MS, signal);
      const { Evaluation, Token, WaitIndex, More } = BrokerDequeueResponse.decode(answer);
      if (Evaluation === undefined) return [];
      const { ID: EvalID, Namespace, JobID } = Evaluation;
      return [{ EvalID, Namespace, JobID, Token, WaitIndex }, ...More];
    } finally {
      this.#waiting.delete(name);
    }
  }

  async #process(name: string, deliveries: readonly BrokerDelivery[]): Promise<void> {
    this.#inHand.add(name);
    this.#evaluationsInHand += deliveries.length;
    // Confirm receipt in this event loop turn, before scheduling starts, which may block for a long time.
    this.#sendTouch(name);
    for (const { WaitIndex } of deliveries) this.#requiredIndex = Math.max(this.#requiredIndex, WaitIndex);
    await Promise.all(deliveries.map((delivery) => this.#see(delivery)));
    this.#inHand.delete(name);
  }

  async #see(delivery: BrokerDelivery): Promise<void> {
    const { EvalID: evaluation, JobID: job, Token } = delivery;
    try {
      await processEvaluation(this.#deps, this.#settings, delivery, this.#shared);
      this.#processed += 1;
    } catch (error) {
      this.#failed += 1;
      this.#deps.logger.warn({ err: error, evaluation, job }, "processing an evaluation failed");
      await this.#giveBack(evaluation, Token);
    } finally {
      this.#evaluationsInHand -= 1;
    }
  }

  /**
   * Returns a failed evaluation to the broker for redelivery (a nack). Success needs no message, because the broker
   * reads the log. The nack is awaited so that it arrives before the batch's keep-alives stop. If the nack is lost, the
   * broker reclaims the evaluation once the keep-alives have stopped.
   */
  async #giveBack(EvalID: string, Token: string): Promise<void> {
    const { bus, logger } = this.#deps;
    const request = BrokerAckRequest.encode({ EvalID, Token, Done: false }).finish();
    await bus.request(SUBJECTS.ack, request, ACK_MS).catch((error) => {
      logger.debug({ err: error, evaluation: EvalID }, "giving back not answered");
    });
  }

  async #touch(): Promise<void> {
    const rounds = new Alarm();
    while (!this.#idle.signal.aborted) {
      for (const name of this.#inHand) this.#sendTouch(name);
      await rounds.wait(this.#deps.clock, this.#settings.touchEveryMs, this.#idle.signal);
    }
  }

  #sendTouch(WorkerID: string): void {
    this.#deps.bus.publish(SUBJECTS.touch, BrokerTouch.encode({ WorkerID }).finish());
  }
}

/** The backoff after a failed dequeue request. Jitter is added, so that workers do not retry in lockstep. */
const BACKOFF = { baseMs: 20, maxMs: 500 };
/** A dequeue request times out this long after `waitMs`, the time for which the broker may hold it open. */
const ANSWER_MS = 1_000;
/** How long a stopping worker waits for responses to its open dequeue requests. A live broker responds immediately. */
const LEAVE_MS = 500;
const ACK_MS = 7_000;
