import type { Clock } from "@steppe/model";

/** A living worker asks for evaluations every second, and repeats a lost request within 2.5 s. */
export const WORKER_GONE_AFTER_MS = 3_000;

/**
 * When the broker last heard from any worker, during one leadership term. Workers are not in the member list, so only
 * their dequeue requests and keep-alives reveal them.
 */
export class WorkerContact {
  readonly #clock: Clock;
  readonly #beganMs: number;
  #heardMs: number | undefined;
  /** When a worker last asked for each scheduler type. */
  readonly #askedMs = new Map<string, number>();
  /** Aborts at the next contact. Exists only while somebody waits, because contacts are frequent. */
  #next: { readonly heard: AbortController; readonly over: Promise<void> } | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#beganMs = clock.monotonicMs();
  }

  get hasHeard(): boolean {
    return this.#heardMs !== undefined;
  }

  get silenceMs(): number {
    return this.#clock.monotonicMs() - (this.#heardMs ?? this.#beganMs);
  }

  /** `types`: the scheduler types that the worker asks for, if its message is a dequeue request. */
  heard(types: readonly string[] = []): void {
    this.#heardMs = this.#clock.monotonicMs();
    for (const type of types) this.#askedMs.set(type, this.#heardMs);
    this.#next?.heard.abort();
  }

  isAskedFor(type: string): boolean {
    return this.#clock.monotonicMs() - (this.#askedMs.get(type) ?? this.#beganMs) < WORKER_GONE_AFTER_MS;
  }

  /** Resolves at the next contact, or after `timeoutMs`. Concurrent callers share the first caller's timeout. */
  next(timeoutMs: number): Promise<void> {
    if (this.#next === undefined) {
      const heard = new AbortController();
      const end = (): void => {
        this.#next = undefined;
      };
      this.#next = { heard, over: this.#clock.after(timeoutMs, heard.signal).then(end, end) };
    }
    return this.#next.over;
  }
}
