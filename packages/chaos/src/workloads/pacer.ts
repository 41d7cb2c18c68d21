// When the clients of a workload make their next operations.
//
// At the default rate a client is idle nearly all the time, so a fault would hit no operation. The clients therefore
// surge while a fault is injected. A `rate` that the user has set is a limit, and holds throughout.
//
// Stale reads and anomalies of isolation need no fault, but operations that follow each other within a millisecond or
// overlap. So the long-lived clients of a workload that is judged by the order of its operations begin fast, and slow
// down gradually. A set without `max_lag` is judged by its final reads, and would only grow.
//
// A high rate throughout would take the processors that a search needs for its other trials, and make every read of a
// set long.
import { setTimeout as sleep, setImmediate as yieldTurn } from "node:timers/promises";
import { type DataType, dataTypeOf } from "@steppe/checkers";
import type { Workload } from "../schema/scenario.ts";

/** Operations per second. Low, because with commands each operation starts a process or two. */
const DEFAULT_RATE = 5;
const STAGGER_MAX_MS = 200;
export const READ_PAUSE_MS = 500;
const SURGE_INTERVAL_MS = 1;
/** The interval grows by this share of a surge's age, so that even a slow step adds only about a thousand operations. */
const SURGE_DECAY = 0.003;
/**
 * The same for the fast beginning, which adds fewer than 2,000 operations per client to a run of any length. Anomalies of
 * isolation are rarer, so transactions get ten times as many.
 */
const OPENING_DECAY: Readonly<Record<DataType, number>> = { set: 0.003, register: 0.003, lists: 0.0003, role: 0 };

export class Pacer {
  /** Between the operations of one client, outside a surge. */
  readonly usualIntervalMs: number;
  readonly canSurge: boolean;
  /** Undefined unless the clients begin fast. */
  readonly #openingDecay: number | undefined;
  readonly #now: () => number;
  readonly #waits = new Set<AbortController>();
  #surge = { startMs: -Infinity, endMs: -Infinity };
  #isStopped = false;

  constructor({ model, rate, client, maxLagMs }: Workload, now: () => number) {
    this.usualIntervalMs = 1000 / (rate ?? DEFAULT_RATE);
    this.canSurge = rate === undefined && dataTypeOf(model) !== "role";
    const isJudgedByOrder = dataTypeOf(model) !== "set" || maxLagMs !== undefined;
    const beginsFast = this.canSurge && isJudgedByOrder && client !== undefined;
    this.#openingDecay = beginsFast ? OPENING_DECAY[dataTypeOf(model)] : undefined;
    this.#now = now;
  }

  /** Clients in step would only ever overlap, and never see each other's finished operations. */
  firstDue(): number {
    return this.#now() + Math.random() * Math.min(this.#intervalMs, STAGGER_MAX_MS);
  }

  /** When a client's next operation is due, if its last one was due at `lastMs`. */
  dueAfter(lastMs: number): number {
    const nowMs = this.#now();
    const { startMs, endMs } = this.#surge;
    if (lastMs >= endMs + this.#intervalMs) return lastMs + this.#intervalMs;
    // A surge ends for all clients at once, so spread them out again.
    if (!this.isSurging) return this.firstDue();
    const intervalMs = SURGE_INTERVAL_MS + (nowMs - startMs) * SURGE_DECAY;
    return Math.min(lastMs, nowMs) + Math.min(intervalMs, this.#intervalMs);
  }

  get isSurging(): boolean {
    return this.#surge.endMs === Infinity;
  }

  /** The least time between a client's reads of a whole set. It is shorter while the clients begin fast. */
  get readPauseMs(): number {
    return READ_PAUSE_MS * (this.#openingDecay === undefined ? 1 : this.#intervalMs / this.usualIntervalMs);
  }

  startSurge(): void {
    this.#surge = { startMs: this.#now(), endMs: Infinity };
    this.#wake();
  }

  endSurge(): void {
    this.#surge.endMs = this.#now();
  }

  stop(): void {
    this.#isStopped = true;
    this.#wake();
  }

  /** Resolves early when a surge starts, and with false once the workload has stopped. */
  async waitUntil(dueMs: number): Promise<boolean> {
    const waitMs = dueMs - this.#now();
    await (waitMs > 0 && !this.#isStopped ? this.#sleep(waitMs) : yieldTurn());
    return !this.#isStopped;
  }

  get #intervalMs(): number {
    if (this.#openingDecay === undefined) return this.usualIntervalMs;
    return Math.min(this.usualIntervalMs, SURGE_INTERVAL_MS + this.#now() * this.#openingDecay);
  }

  async #sleep(ms: number): Promise<void> {
    const wait = new AbortController();
    this.#waits.add(wait);
    await sleep(ms, undefined, { signal: wait.signal }).catch(() => undefined);
    this.#waits.delete(wait);
  }

  #wake(): void {
    for (const wait of this.#waits) wait.abort();
  }
}
