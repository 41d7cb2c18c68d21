import type { Evaluation } from "@steppe/proto";
import { type JobKey, jobKey } from "@steppe/state";
import { Heap } from "../heap.ts";

export interface QueueLimits {
  /** A delivery that is not acknowledged within this time, beyond what the log needs, is reclaimed. */
  readonly nackTimeoutMs: number;
  /** A delivery is reclaimed if its worker sends no keep-alive (`touch`) for this long. */
  readonly silenceMs: number;
  /**
   * A delivery whose receipt is not confirmed within this time counts as lost in transit, and is reclaimed. Must exceed
   * the longest time for which scheduling blocks a worker's event loop.
   *
   * Without a confirmation, a delivery to a worker that has just stopped would look like an evaluation that crashes its
   * worker, and would be retried only after a backoff.
   */
  readonly confirmMs: number;
  /** An evaluation fails after this many unsuccessful deliveries. */
  readonly deliveries: number;
}

export const QUEUE_LIMITS: QueueLimits = { nackTimeoutMs: 60_000, silenceMs: 5_000, confirmMs: 2_000, deliveries: 3 };

/**
 * This many deliveries of an evaluation whose receipt was never confirmed do not count towards its delivery limit.
 * Further unconfirmed deliveries count, because the evaluation may be crashing its workers.
 */
const LOSSES_MAX = 3;

/** The backoff before a redelivery: 1 s after the first delivery, then 20 s, 40 s and so on. */
export function restMs(deliveries: number): number {
  return deliveries <= 1 ? 1_000 : (deliveries - 1) * 20_000;
}

type Place =
  | { readonly kind: "ready" }
  /** Queued behind another evaluation of the same job. */
  | { readonly kind: "waiting" }
  | Outstanding
  /** Reclaimed from a worker, and not redelivered before `untilMs`. */
  | { readonly kind: "resting"; readonly untilMs: number }
  /** Reached the delivery limit. Holds up the job's other evaluations until the failure is in the log. */
  | { readonly kind: "failing" };

interface Outstanding {
  readonly kind: "outstanding";
  readonly token: string;
  readonly worker: string;
  readonly nackAtMs: number;
  heardMs: number;
  /** The worker has not confirmed receipt yet. */
  unconfirmed: boolean;
  /** Set if the evaluation was enqueued again while outstanding. It is then requeued on ack, and dropped on nack. */
  again: Evaluation | undefined;
}

interface Item {
  evaluation: Evaluation;
  readonly key: JobKey;
  place: Place;
  /** Excludes deliveries that were lost in transit, which `losses` counts. */
  deliveries: number;
  losses: number;
}

interface JobLine {
  /** The job's current evaluation. The job's other evaluations stay in `waiting` until this one leaves the queue. */
  head: Item;
  readonly waiting: Set<Item>;
}

export interface QueueStats {
  readonly ready: number;
  readonly unacked: number;
  readonly waiting: number;
  readonly resting: number;
  readonly failing: number;
  /** The numbers of ready and unacknowledged evaluations, by scheduler type. */
  readonly byType: Readonly<Record<string, { readonly ready: number; readonly unacked: number }>>;
}

/**
 * The queue of deliverable evaluations. It is synchronous: the caller passes in the time and the delivery tokens.
 *
 * 1. An evaluation ID is in the queue at most once.
 * 2. At most one evaluation per job is ready, outstanding (delivered to a worker) or resting (in a redelivery backoff).
 * 3. `dequeue` returns the oldest evaluation of the highest priority among the requested types.
 * 4. An evaluation leaves only through `settle` or `ack`, or as superseded or failing. The caller collects superseded
 *    and failing evaluations, and writes them to the log.
 */
export class EvaluationQueue {
  readonly #limits: QueueLimits;
  readonly #items: Map<string, Item> = new Map();
  readonly #lines: Map<JobKey, JobLine> = new Map();
  readonly #ready: Map<string, Heap<Item>> = new Map();
  readonly #outstanding: Set<Item> = new Set();
  readonly #resting: Set<Item> = new Set();
  #superseded: Evaluation[] = [];
  #failing: Evaluation[] = [];

  constructor(limits: QueueLimits = QUEUE_LIMITS) {
    this.#limits = limits;
  }

  enqueue(evaluation: Evaluation): void {
    const known = this.#items.get(evaluation.ID);
    if (known?.place.kind === "outstanding") known.place.again = evaluation;
    if (known !== undefined) return;
    const key = jobKey(evaluation.Namespace, evaluation.JobID);
    const item: Item = { evaluation, key, place: { kind: "waiting" }, deliveries: 0, losses: 0 };
    this.#items.set(evaluation.ID, item);
    const line = this.#lines.get(key);
    if (line !== undefined) {
      line.waiting.add(item);
      return;
    }
    this.#lines.set(key, { head: item, waiting: new Set() });
    this.#makeReady(item);
  }

  /**
   * Delivers the next evaluation, which `worker` must acknowledge with `token`. It must confirm receipt
   * immediately, with a keep-alive (`touch`). `latencyMs` is how long a log entry usually takes.
   */
  dequeue(
    types: readonly string[],
    worker: string,
    token: string,
    nowMs: number,
    latencyMs = 0,
  ): Evaluation | undefined {
    const best = this.#best(types);
    if (best === undefined) return undefined;
    this.#ready.get(best.evaluation.Type)?.pop();
    best.deliveries += 1;
    // The worker waits for the log three times: to catch up, for the entry ahead of its plan, and for the plan.
    const nackAtMs = nowMs + this.#limits.nackTimeoutMs + 3 * latencyMs;
    best.place = {
      kind: "outstanding",
      token,
      worker,
      nackAtMs,
      heardMs: nowMs,
      unconfirmed: true,
      again: undefined,
    };
    this.#outstanding.add(best);
    return best.evaluation;
  }

  /** The number of evaluations that are delivered but not yet acknowledged. */
  get unacked(): number {
    return this.#outstanding.size;
  }

  /** Whether an evaluation of one of these scheduler types is ready for delivery. */
  hasReady(types: readonly string[]): boolean {
    return this.#best(types) !== undefined;
  }

  /** Whether the evaluation was delivered with this token, and is still outstanding. */
  holds(id: string, token: string): boolean {
    const place = this.#items.get(id)?.place;
    return place?.kind === "outstanding" && place.token === token;
  }

  ack(id: string, token: string): boolean {
    const item = this.#items.get(id);
    if (item?.place.kind !== "outstanding" || item.place.token !== token) return false;
    const { again } = item.place;
    this.#leave(item);
    if (again !== undefined) this.enqueue(again);
    return true;
  }

  nack(id: string, token: string, nowMs: number): boolean {
    const item = this.#items.get(id);
    if (item?.place.kind !== "outstanding" || item.place.token !== token) return false;
    this.#takeBack(item, nowMs);
    return true;
  }

  /** Records a keep-alive from the worker, which also confirms receipt of its outstanding deliveries. */
  touch(worker: string, nowMs: number): void {
    for (const { place } of this.#outstanding) {
      if (place.kind !== "outstanding" || place.worker !== worker) continue;
      place.heardMs = nowMs;
      place.unconfirmed = false;
    }
  }

  /** Removes an evaluation that no longer needs processing, whatever its state in the queue. */
  settle(id: string): void {
    const item = this.#items.get(id);
    if (item !== undefined) this.#leave(item);
  }

  /** Reclaims deliveries that have timed out, and makes evaluations ready whose backoff has ended. */
  advance(nowMs: number): void {
    for (const item of [...this.#outstanding]) if (this.#takenBackAtMs(item) <= nowMs) this.#takeBack(item, nowMs);
    for (const item of [...this.#resting]) if (restsUntilMs(item) <= nowMs) this.#makeReady(item);
  }

  /** When `advance` next has something to do. */
  nextDueMs(): number {
    let due = Number.POSITIVE_INFINITY;
    for (const item of this.#outstanding) due = Math.min(due, this.#takenBackAtMs(item));
    for (const item of this.#resting) due = Math.min(due, restsUntilMs(item));
    return due;
  }

  /** Returns the evaluations that another evaluation of the same job has made redundant since the last call. */
  takeSuperseded(): Evaluation[] {
    const taken = this.#superseded;
    this.#superseded = [];
    return taken;
  }

  /** Returns the evaluations that have reached the delivery limit since the last call. */
  takeFailing(): Evaluation[] {
    const taken = this.#failing;
    this.#failing = [];
    return taken;
  }

  stats(): QueueStats {
    const counts = { ready: 0, outstanding: 0, waiting: 0, resting: 0, failing: 0 };
    const byType = new Map<string, { ready: number; unacked: number }>();
    for (const { evaluation, place } of this.#items.values()) {
      counts[place.kind] += 1;
      const ofType = byType.get(evaluation.Type) ?? { ready: 0, unacked: 0 };
      byType.set(evaluation.Type, ofType);
      if (place.kind === "ready") ofType.ready += 1;
      if (place.kind === "outstanding") ofType.unacked += 1;
    }
    const { outstanding: unacked, ...rest } = counts;
    return { ...rest, unacked, byType: Object.fromEntries(byType) };
  }

  #best(types: readonly string[]): Item | undefined {
    let best: Item | undefined;
    for (const type of types) {
      const first = this.#ready.get(type)?.peek();
      if (first === undefined) continue;
      if (best === undefined || handedOutBefore(first.evaluation, best.evaluation)) best = first;
    }
    return best;
  }

  /** The heaps delete lazily, so they can still contain an item that has left the queue. */
  #isReady(item: Item): boolean {
    return item.place.kind === "ready" && this.#items.get(item.evaluation.ID) === item;
  }

  #makeReady(item: Item): void {
    this.#resting.delete(item);
    item.place = { kind: "ready" };
    let heap = this.#ready.get(item.evaluation.Type);
    if (heap === undefined) {
      heap = new Heap(
        (a, b) => handedOutBefore(a.evaluation, b.evaluation),
        (it) => this.#isReady(it),
      );
      this.#ready.set(item.evaluation.Type, heap);
    }
    heap.push(item);
  }

  #takenBackAtMs({ place }: Item): number {
    if (place.kind !== "outstanding") return Number.POSITIVE_INFINITY;
    const { silenceMs, confirmMs } = this.#limits;
    return Math.min(place.nackAtMs, place.heardMs + (place.unconfirmed ? Math.min(confirmMs, silenceMs) : silenceMs));
  }

  #takeBack(item: Item, nowMs: number): void {
    this.#outstanding.delete(item);
    if (item.place.kind === "outstanding" && item.place.unconfirmed && item.losses < LOSSES_MAX) {
      item.losses += 1;
      item.deliveries -= 1;
      this.#makeReady(item);
      return;
    }
    if (item.deliveries >= this.#limits.deliveries) {
      item.place = { kind: "failing" };
      this.#failing.push(item.evaluation);
      return;
    }
    item.place = { kind: "resting", untilMs: nowMs + restMs(item.deliveries) };
    this.#resting.add(item);
  }

  #leave(item: Item): void {
    this.#items.delete(item.evaluation.ID);
    this.#outstanding.delete(item);
    this.#resting.delete(item);
    const line = this.#lines.get(item.key);
    if (line === undefined) return;
    if (line.head === item) this.#next(item.key, line);
    else line.waiting.delete(item);
  }

  /**
   * Makes the job's next waiting evaluation ready. That evaluation does the work of all other waiting evaluations of
   * its type, so they are superseded. Evaluations of another type stay, since they need another scheduler: a job can be
   * purged and registered again with a different type.
   */
  #next(key: JobKey, line: JobLine): void {
    const [head, ...others] = [...line.waiting].sort((a, b) => waitsBefore(a.evaluation, b.evaluation));
    if (head === undefined) {
      this.#lines.delete(key);
      return;
    }
    line.waiting.delete(head);
    line.head = head;
    for (const other of others) {
      if (other.evaluation.Type !== head.evaluation.Type) continue;
      line.waiting.delete(other);
      this.#items.delete(other.evaluation.ID);
      this.#superseded.push(other.evaluation);
    }
    this.#makeReady(head);
  }
}

function restsUntilMs({ place }: Item): number {
  return place.kind === "resting" ? place.untilMs : Number.POSITIVE_INFINITY;
}

/** Whether `a` is delivered before `b`: higher priority first, then the older evaluation. */
function handedOutBefore(a: Evaluation, b: Evaluation): boolean {
  if (a.Priority !== b.Priority) return a.Priority > b.Priority;
  if (a.CreateIndex !== b.CreateIndex) return a.CreateIndex < b.CreateIndex;
  return a.ID < b.ID;
}

/** Orders the waiting evaluations of one job: higher priority first, then the newer one, which is more up to date. */
function waitsBefore(a: Evaluation, b: Evaluation): number {
  return b.Priority - a.Priority || b.CreateIndex - a.CreateIndex || (a.ID < b.ID ? -1 : 1);
}
