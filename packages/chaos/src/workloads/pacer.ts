// When the clients of a workload make their next operations.
//
// At the default rate a client is idle nearly all the time, so a fault would hit no operation. The clients therefore
// surge while a fault is injected. A `rate` that the user has set is a limit, and holds throughout.
//
// Anomalies of isolation need no fault, but thousands of transactions that overlap. So a long-lived client of transactions
// begins fast, and takes minutes to slow down to the default rate.
import { setTimeout as sleep, setImmediate as yieldTurn } from "node:timers/promises";
import { dataTypeOf } from "@steppe/checkers";
import type { Workload } from "../schema/scenario.ts";

/** Each operation may start a process or two. */
const DEFAULT_RATE = 5;
const STAGGER_MAX_MS = 200;
const SURGE_INTERVAL_MS = 1;
/** The interval grows by this share of a surge's age, so that even a slow step adds only about a thousand operations. */
const SURGE_DECAY = 0.003;
/** The same for that beginning, which then adds fewer than 20,000 operations to a run of any length. */
const OPENING_DECAY = 0.0003;

export class Pacer {
  /** Between the operations of one client, outside a surge. */
  readonly usualIntervalMs: number;
  readonly canSurge: boolean;
  readonly #beginsFast: boolean;
  readonly #now: () => number;
  readonly #waits = new Set<AbortController>();
  #surge = { startMs: -Infinity, endMs: -Infinity };
  #isStopped = false;

  constructor({ model, rate, client }: Workload, now: () => number) {
    this.usualIntervalMs = 1000 / (rate ?? DEFAULT_RATE);
    this.canSurge = rate === undefined && dataTypeOf(model) !== "role";
    this.#beginsFast = this.canSurge && dataTypeOf(model) === "lists" && client !== undefined;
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
    // The end of a surge leaves the clients in step.
    if (!this.isSurging) return this.firstDue();
    const intervalMs = SURGE_INTERVAL_MS + (nowMs - startMs) * SURGE_DECAY;
    return Math.min(lastMs, nowMs) + Math.min(intervalMs, this.#intervalMs);
  }

  get isSurging(): boolean {
    return this.#surge.endMs === Infinity;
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
    return Math.min(
      this.usualIntervalMs,
      this.#beginsFast ? SURGE_INTERVAL_MS + this.#now() * OPENING_DECAY : Infinity,
    );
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
