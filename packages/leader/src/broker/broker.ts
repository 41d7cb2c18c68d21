import { Alarm } from "@steppe/concurrency";
import { isTerminalEvaluation } from "@steppe/model";
import {
  BrokerAckRequest,
  BrokerAckResponse,
  BrokerDequeueRequest,
  BrokerDequeueResponse,
  BrokerLeave,
  BrokerStatus,
  BrokerTouch,
  type Evaluation,
} from "@steppe/proto";
import { LARGE, wantedBy } from "@steppe/scheduler";
import { type AppliedEntry, SUBJECTS } from "@steppe/server";
import { failedWithFollowUp } from "./closing.ts";
import type { BrokerDeps } from "./deps.ts";
import { OpenEvaluations } from "./open-evaluations.ts";
import { type BrokerSettings, FOLLOW_UP_MS, FOLLOW_UP_SPREAD_MS } from "./options.ts";
import type { QueueStats } from "./queue.ts";
import { WorkerContact } from "./worker-contact.ts";
import { EvaluationWriter } from "./writer.ts";

export interface BrokerStats extends QueueStats {
  readonly blocked: number;
  readonly delayed: number;
}

/** A worker's dequeue request, held open until an evaluation is ready or `untilMs` passes. */
interface Waiter {
  readonly request: BrokerDequeueRequest;
  readonly untilMs: number;
  readonly answer: (response: BrokerDequeueResponse) => void;
}

interface Delivery {
  readonly evaluation: Evaluation;
  readonly token: string;
  readonly waitIndex: number;
}

/** A status request accepts a worker's message of this age as proof of life, so polling cannot flood the workers. */
const RECENT_MS = 100;
/** How long a status request waits for a worker's next message. */
const ROLL_CALL_MS = 200;

/**
 * Delivers evaluations to workers during one leadership term.
 *
 * 1. The queue is built from the state when the term begins, and then updated from applied log entries. An evaluation
 *    that ends or becomes blocked in the log is implicitly acknowledged.
 * 2. A delivery names the log index that the worker must apply before it schedules: that of the last change to the
 *    job's evaluations and allocations. So every plan takes the job's previous plan into account.
 * 3. While an operator has paused the broker, deliveries stop and everything else continues.
 * 4. An acknowledgement counts only if the log confirms it. An evaluation that is still open is redelivered.
 * 5. Each batch costs messages and a log entry, however small. So after a partial batch, if several evaluations are
 *    outstanding, deliveries pause for `gatherMs`. Evaluations that arrive one at a time never wait.
 */
export class Broker {
  readonly #term: number;
  readonly #deps: BrokerDeps;
  readonly #settings: BrokerSettings;
  readonly #signal: AbortSignal;
  readonly #open: OpenEvaluations;
  readonly #writer: EvaluationWriter;
  readonly #workers: WorkerContact;
  readonly #alarm: Alarm = new Alarm();
  /**
   * Workers' acknowledgements that the log has yet to confirm, by delivery token. `gone` rings when the delivery is no
   * longer outstanding.
   */
  readonly #acks: Map<string, { readonly id: string; readonly gone: Alarm }> = new Map();
  #waiters: Waiter[] = [];
  #conflictsAtMs: number;
  /** While set, deliveries are held back until this time, so that a larger batch can gather. */
  #gathersUntilMs: number | undefined;
  /** The monotonic time at which `run` next wakes, unless the alarm rings earlier. */
  #wakesAtMs: number = Number.POSITIVE_INFINITY;

  constructor(term: number, deps: BrokerDeps, settings: BrokerSettings, signal: AbortSignal) {
    this.#term = term;
    this.#deps = deps;
    this.#settings = settings;
    this.#signal = signal;
    this.#writer = new EvaluationWriter(term, deps, signal);
    this.#workers = new WorkerContact(deps.clock);
    this.#conflictsAtMs = deps.clock.monotonicMs() + settings.conflictRetryMs;
    const { indexes } = deps.view;
    this.#open = new OpenEvaluations(settings, Math.max(indexes.changedAt("nodes"), indexes.changedAt("allocations")));
  }

  stats(): BrokerStats {
    return { ...this.#open.queue.stats(), blocked: this.#open.blocked.size, delayed: this.#open.delayed.size };
  }

  /** Serves the workers' requests until the signal aborts. */
  async run(): Promise<void> {
    const { bus, clock, onApplied, view } = this.#deps;
    const unsubscribe = onApplied((applied) => this.#follow(applied));
    const wallNs = clock.wallNs();
    for (const evaluation of view.evaluations.byId.values()) {
      if (!isTerminalEvaluation(evaluation)) this.#open.take(evaluation, wallNs);
    }
    bus.serve(SUBJECTS.dequeue, (payload) => this.#dequeue(payload), this.#signal);
    bus.serve(SUBJECTS.ack, (payload) => this.#acknowledge(payload), this.#signal);
    bus.serve(SUBJECTS.status, () => this.#status(), this.#signal);
    bus.subscribe(SUBJECTS.touch, (payload) => this.#touch(payload), this.#signal);
    bus.subscribe(SUBJECTS.leave, (payload) => this.#leave(payload), this.#signal);
    while (!this.#signal.aborted) {
      this.#pump();
      const dueInMs = this.#nextDueInMs();
      this.#wakesAtMs = clock.monotonicMs() + dueInMs;
      await this.#alarm.wait(clock, dueInMs, this.#signal);
    }
    unsubscribe();
    this.#release(this.#waiters);
  }

  #follow({ index, changes }: AppliedEntry): void {
    const evaluations = changes.evaluations.size + changes.removedEvaluations.size;
    const concerns = evaluations > 0 || changes.freedClasses.size > 0 || changes.schedulerConfiguration;
    if (!concerns) return;
    const wallNs = this.#deps.clock.wallNs();
    for (const evaluation of changes.evaluations.values()) this.#open.take(evaluation, wallNs);
    for (const evaluation of changes.removedEvaluations.values()) {
      this.#open.take({ ...evaluation, Status: "canceled" }, wallNs);
    }
    this.#open.freed(changes.freedClasses, index);
    this.#moveOn();
  }

  /**
   * Does any due work after a request or log entry. Wakes `run` only if the next deadline is now earlier than its
   * wake-up time, because resetting a timer is expensive.
   */
  #moveOn(): void {
    this.#pump();
    if (this.#deps.clock.monotonicMs() + this.#nextDueInMs() < this.#wakesAtMs) this.#alarm.ring();
  }

  /** Does all due work: reclaims timed-out deliveries, responds to workers, writes failed and canceled evaluations. */
  #pump(): void {
    const { clock } = this.#deps;
    const nowMs = clock.monotonicMs();
    if (nowMs >= this.#conflictsAtMs) {
      this.#open.retryConflicted();
      this.#conflictsAtMs = nowMs + this.#settings.conflictRetryMs;
    }
    this.#open.advance(nowMs, clock.wallNs());
    this.#answerWaiters(nowMs);
    for (const [token, { id, gone }] of this.#acks) if (!this.#open.queue.holds(id, token)) gone.ring();
    for (const evaluation of this.#open.queue.takeFailing()) this.#writer.write(this.#failed(evaluation));
    this.#writer.write(this.#open.takeCanceled());
  }

  #nextDueInMs(): number {
    const { clock } = this.#deps;
    const untilWallMs = (this.#open.delayed.nextDueNs() - clock.wallNs()) / 1e6;
    const waiters = this.#waiters.map(({ untilMs }) => untilMs);
    const gatheredMs = this.#gathersUntilMs ?? Number.POSITIVE_INFINITY;
    const dueMs = Math.min(this.#open.queue.nextDueMs(), this.#conflictsAtMs, gatheredMs, ...waiters);
    return Math.min(dueMs - clock.monotonicMs(), untilWallMs);
  }

  #failed(evaluation: Evaluation): Evaluation[] {
    const { clock, random, view, logger } = this.#deps;
    const { ID: id, Namespace, JobID } = evaluation;
    logger.warn({ evaluation: id, job: JobID }, "evaluation reached its delivery limit");
    const delayMs = FOLLOW_UP_MS + random.fraction() * FOLLOW_UP_SPREAD_MS;
    const followUp = { id: random.id(), notBeforeNs: clock.wallNs() + Math.floor(delayMs) * 1e6 };
    const jobIsGone = view.jobs.get(Namespace, JobID) === undefined;
    return failedWithFollowUp(evaluation, this.#settings.deliveries, jobIsGone ? undefined : followUp);
  }

  #dequeue(payload: Uint8Array): Promise<Uint8Array> {
    const request = BrokerDequeueRequest.decode(payload);
    this.#workers.heard(request.WorkerID, request.Types);
    return new Promise((resolve) => {
      const untilMs = this.#deps.clock.monotonicMs() + Math.min(request.WaitMs, this.#settings.holdMaxMs);
      const answer = (response: BrokerDequeueResponse) => resolve(BrokerDequeueResponse.encode(response).finish());
      if (this.#signal.aborted) return answer(BrokerDequeueResponse.create());
      this.#waiters.push({ request, untilMs, answer });
      this.#moveOn();
    });
  }

  /** Serves waiting dequeue requests in order of arrival. A request that has timed out gets an empty response. */
  #answerWaiters(nowMs: number): void {
    if (nowMs >= (this.#gathersUntilMs ?? nowMs)) this.#gathersUntilMs = undefined;
    this.#waiters = this.#waiters.filter(({ request, untilMs, answer }) => {
      const batch = this.#gathersUntilMs === undefined ? this.#nextBatch(request, nowMs) : [];
      if (batch.length > 0) answer(responseOf(batch, this.#term));
      else if (nowMs >= untilMs) answer(BrokerDequeueResponse.create());
      else return true;
      return false;
    });
  }

  /**
   * A batch ends once its jobs want `LARGE` allocations in total: it then takes long to schedule, and another worker
   * may get to the remaining evaluations sooner.
   */
  #nextBatch(request: BrokerDequeueRequest, nowMs: number): Delivery[] {
    const batch: Delivery[] = [];
    let wanted = 0;
    do {
      const delivery = this.#deliver(request, nowMs);
      if (delivery === undefined) {
        // The queue ran empty with several evaluations outstanding: pause deliveries, so that the next batch is fuller.
        if (batch.length > 0 && this.#open.queue.unacked > 1) this.#gathersUntilMs = nowMs + this.#settings.gatherMs;
        break;
      }
      batch.push(delivery);
      wanted += wantedBy(this.#deps.view.jobs.get(delivery.evaluation.Namespace, delivery.evaluation.JobID));
    } while (batch.length < request.Max && wanted < LARGE);
    return batch;
  }

  #deliver(request: BrokerDequeueRequest, nowMs: number): Delivery | undefined {
    const { random, view } = this.#deps;
    if (view.schedulerConfiguration.PauseEvalBroker || !this.#open.queue.hasReady(request.Types)) return undefined;
    const token = random.id();
    const taken = this.#open.queue.dequeue(request.Types, request.WorkerID, token, nowMs, this.#deps.latencyMs?.());
    if (taken === undefined) return undefined;
    const { Namespace, JobID } = taken;
    const waitIndex = Math.max(
      taken.ModifyIndex,
      view.evaluations.ofJob(Namespace, JobID)?.index ?? 0,
      view.jobs.get(Namespace, JobID)?.allocationsIndex ?? 0,
    );
    return { evaluation: view.evaluations.get(taken.ID) ?? taken, token, waitIndex };
  }

  async #acknowledge(payload: Uint8Array): Promise<Uint8Array> {
    const { EvalID, Token, Done } = BrokerAckRequest.decode(payload);
    const Accepted = Done ? await this.#ended(EvalID, Token) : this.#nack(EvalID, Token);
    return BrokerAckResponse.encode({ Accepted }).finish();
  }

  #nack(id: string, token: string): boolean {
    const accepted = this.#open.queue.nack(id, token, this.#deps.clock.monotonicMs());
    this.#moveOn();
    return accepted;
  }

  /**
   * Whether the log confirms a worker's acknowledgement. Waits up to `ackLagMs` for the evaluation to end on this
   * replica, because the worker's replica may be ahead.
   */
  async #ended(id: string, token: string): Promise<boolean> {
    if (this.#open.queue.holds(id, token)) {
      const gone = new Alarm();
      this.#acks.set(token, { id, gone });
      await gone.wait(this.#deps.clock, this.#settings.ackLagMs, this.#signal);
      this.#acks.delete(token);
    }
    if (this.#open.queue.holds(id, token)) {
      this.#nack(id, token);
      return false;
    }
    const evaluation = this.#deps.view.evaluations.get(id);
    return evaluation === undefined || evaluation.Status !== "pending";
  }

  #touch(payload: Uint8Array): void {
    const { WorkerID } = BrokerTouch.decode(payload);
    this.#workers.heard(WorkerID);
    this.#open.queue.touch(WorkerID, this.#deps.clock.monotonicMs());
  }

  /** Ends a stopping worker's dequeue requests. An evaluation sent to that worker would be stuck until it timed out. */
  #leave(payload: Uint8Array): void {
    const leaving = new Set(BrokerLeave.decode(payload).WorkerIDs);
    this.#release(this.#waiters.filter(({ request }) => leaving.has(request.WorkerID)));
  }

  /**
   * An open dequeue request may be that of a worker that has since died. So the broker ends the open requests, and waits
   * for a living worker to ask again.
   */
  async #status(): Promise<Uint8Array> {
    const workers = this.#workers;
    if (workers.silenceMs > RECENT_MS) {
      this.#release(this.#waiters);
      await workers.next(ROLL_CALL_MS);
    }
    // Busy workers ask for nothing, so a type counts as unserved only while some worker is idle.
    const UnservedTypes = Object.entries(this.#waiters.length > 0 ? this.#open.queue.stats().byType : {})
      .filter(([type, { ready, unacked }]) => ready > 0 && unacked === 0 && !workers.isAskedFor(type))
      .map(([type]) => type);
    const SilenceMs = Math.round(workers.silenceMs);
    return BrokerStatus.encode({
      SilenceMs,
      HasHeard: workers.hasHeard,
      UnservedTypes,
      Workers: workers.list(),
    }).finish();
  }

  /** Ends these dequeue requests with an empty response. */
  #release(waiters: readonly Waiter[]): void {
    this.#waiters = this.#waiters.filter((waiter) => !waiters.includes(waiter));
    for (const { answer } of waiters) answer(BrokerDequeueResponse.create());
  }
}

function responseOf([first, ...others]: readonly Delivery[], Term: number): BrokerDequeueResponse {
  return BrokerDequeueResponse.create({
    ...(first && { Evaluation: first.evaluation, Token: first.token, WaitIndex: first.waitIndex }),
    Term,
    More: others.map(({ evaluation: { ID: EvalID, Namespace, JobID }, token: Token, waitIndex: WaitIndex }) => {
      return { EvalID, Namespace, JobID, Token, WaitIndex };
    }),
  });
}
