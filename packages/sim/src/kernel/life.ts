/**
 * One lifetime of a simulated process, from its start to its exit or crash. All its side effects pass through here.
 *
 * 1. A process's code runs only in its own events (`post`). So a dead process never runs again, a paused process runs
 *    when it resumes, and a slow process runs late.
 * 2. Only a process's effects are visible from outside: its messages and its disk operations. A crash at any await is
 *    therefore a crash before or after some effect, and `effect` counts them. Code may run on until the end of the
 *    event in which its process died, but its effects are discarded.
 */
import type { Clock, Logger } from "@steppe/model";
import type { Event, Kernel } from "./kernel.ts";
import type { SeededRandom } from "./random.ts";

/** Unix nanoseconds at which every simulation starts. */
export const START_NS = Date.UTC(2026, 0, 1) * 1e6;

/** How a process's clocks differ from true time. Belongs to the machine, so it survives restarts. */
export interface Skew {
  /** The wall clock's offset. A clock jump changes it while the process runs. */
  wallMs: number;
  /** The clock's speed: local milliseconds per true millisecond. */
  readonly rate: number;
}

export interface LifeOptions {
  readonly name: string;
  readonly kernel: Kernel;
  readonly random: SeededRandom;
  readonly logger: Logger;
  readonly skew: Skew;
}

export class Life {
  readonly name: string;
  readonly kernel: Kernel;
  readonly random: SeededRandom;
  readonly logger: Logger;
  readonly clock: Clock & Required<Pick<Clock, "alarm">>;
  readonly #skew: Skew;
  readonly #ends: Set<() => void> = new Set();
  #isAlive = true;
  #pausedUntilMs = 0;
  #slowUntilMs = 0;
  #slowMs = 0;
  /** How many messages and disk operations remain until the process crashes. Undefined if no crash is scheduled. */
  #effectsLeft: number | undefined;

  constructor({ name, kernel, random, logger, skew }: LifeOptions) {
    this.name = name;
    this.kernel = kernel;
    this.random = random;
    this.logger = logger;
    this.#skew = skew;
    this.clock = {
      monotonicMs: () => kernel.nowMs * skew.rate,
      wallNs: () => Math.round(START_NS + (kernel.nowMs * skew.rate + skew.wallMs) * 1e6),
      after: (ms, signal) => this.#after(ms, signal),
      alarm: (ms, ring) => this.#alarm(ms, ring),
    };
  }

  get isAlive(): boolean {
    return this.#isAlive;
  }

  get isPaused(): boolean {
    return this.kernel.nowMs < this.#pausedUntilMs;
  }

  /** When the pause ends. In the past if the process is not paused. */
  get resumesMs(): number {
    return this.#pausedUntilMs;
  }

  /** The end of the last pause or slowdown. Until then, the process may have missed its own deadlines. */
  get lateUntilMs(): number {
    return Math.max(this.#pausedUntilMs, this.#slowUntilMs + this.#slowMs);
  }

  /** Schedules `run` in this process at `atMs`, or when the process resumes if it is paused then. */
  post(atMs: number, label: string, run: () => void): Event {
    const late = atMs < this.#slowUntilMs ? this.#slowMs * this.random.fraction() : 0;
    return this.kernel.at(atMs + late, `${this.name} ${label}`, () => {
      if (!this.#isAlive) return;
      if (this.isPaused) this.post(this.#pausedUntilMs, label, run);
      else run();
    });
  }

  /** Freezes the process, including its timers, for `ms`. */
  pause(ms: number): void {
    this.#pausedUntilMs = Math.max(this.#pausedUntilMs, this.kernel.nowMs + ms);
  }

  /** For the next `ms`, delays each of the process's events by up to `byMs`. */
  slow(ms: number, byMs: number): void {
    this.#slowUntilMs = this.kernel.nowMs + ms;
    this.#slowMs = byMs;
  }

  jump(wallMs: number): void {
    this.#skew.wallMs += wallMs;
  }

  /** Makes the process crash just before or just after its `count`-th message or disk operation from now. */
  dieAtEffect(count: number): void {
    this.#effectsLeft = count;
  }

  /**
   * Every side effect must pass through here. Calls `perform` unless the process is dead. Returns false if the process
   * is dead or crashes at this effect, in which case the effect may still have been performed.
   */
  effect(perform: () => void): boolean {
    if (!this.#isAlive) return false;
    if (this.#effectsLeft !== undefined) {
      this.#effectsLeft -= 1;
      if (this.#effectsLeft <= 0) {
        if (this.random.chance(0.5)) perform();
        this.end();
        return false;
      }
    }
    perform();
    return true;
  }

  /** Ends the process at once, as in a crash. */
  end(): void {
    if (!this.#isAlive) return;
    this.#isAlive = false;
    for (const listener of this.#ends) listener();
    this.#ends.clear();
  }

  /** Returns a function that removes the listener. */
  onEnd(listener: () => void): () => void {
    if (this.#isAlive) this.#ends.add(listener);
    else listener();
    return () => this.#ends.delete(listener);
  }

  #alarm(ms: number, ring: () => void): () => void {
    // A pause posts the event again, so clearing `run` is not enough.
    let isCancelled = false;
    const event = this.post(this.kernel.nowMs + Math.max(0, ms) / this.#skew.rate, "timer", () => {
      if (!isCancelled) ring();
    });
    return () => {
      event.run = undefined;
      isCancelled = true;
    };
  }

  #after(ms: number, signal: AbortSignal | undefined): Promise<void> {
    return new Promise((resolve, reject) => {
      if (signal?.aborted) return reject(signal.reason);
      const abort = () => {
        cancel();
        reject(signal?.reason);
      };
      const cancel = this.#alarm(ms, () => {
        signal?.removeEventListener("abort", abort);
        resolve();
      });
      signal?.addEventListener("abort", abort, { once: true });
    });
  }
}

/** Delivers one sender's messages to one process, in the order in which they were sent. */
export class Lane {
  readonly #life: Life;
  #lastMs = 0;

  constructor(life: Life) {
    this.#life = life;
  }

  isOf(life: Life): boolean {
    return this.#life === life;
  }

  post(atMs: number, label: string, run: () => void): void {
    this.#lastMs = Math.max(this.#lastMs, atMs);
    this.#await(this.#lastMs, label, run);
  }

  #await(atMs: number, label: string, run: () => void): void {
    const life = this.#life;
    life.kernel.at(atMs, `${life.name} ${label}`, () => {
      if (!life.isAlive) return;
      const resumesMs = life.resumesMs;
      if (resumesMs <= life.kernel.nowMs) return run();
      this.#lastMs = Math.max(this.#lastMs, resumesMs);
      this.#await(resumesMs, label, run);
    });
  }
}
