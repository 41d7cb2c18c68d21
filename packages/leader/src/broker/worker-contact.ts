import { type Clock, MILLISECOND } from "@steppe/model";
import type { HeardWorker } from "@steppe/proto";
import { WORKER_GONE_AFTER_MS } from "@steppe/server";

/** How long a silent process stays listed. Autoscaled workers come and go under ever new names. */
const LISTED_MS = 5 * 60_000;

/**
 * When the broker last heard from the workers, during one leadership term. Workers are not in the member list, so only
 * their dequeue requests and keep-alives reveal them.
 */
export class WorkerContact {
  readonly #clock: Clock;
  readonly #beganMs: number;
  #heardMs: number | undefined;
  /** When each process was last heard. */
  readonly #processes = new Map<string, number>();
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

  /** Sorted by name. */
  list(): HeardWorker[] {
    this.#forgetOld();
    const nowMs = this.#clock.monotonicMs();
    return [...this.#processes]
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([Name, heardMs]) => ({
        Name,
        Silence: Math.round(nowMs - heardMs) * MILLISECOND,
        Silent: nowMs - heardMs >= WORKER_GONE_AFTER_MS,
      }));
  }

  /** `types`: the scheduler types that the worker asks for, if its message is a dequeue request. */
  heard(workerId: string, types: readonly string[] = []): void {
    this.#heardMs = this.#clock.monotonicMs();
    // A worker ID is the process's name, the worker's number and the request's number.
    const name = workerId.replace(/\/\d+\/\d+$/, "");
    if (!this.#processes.has(name)) this.#forgetOld();
    this.#processes.set(name, this.#heardMs);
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

  #forgetOld(): void {
    const oldMs = this.#clock.monotonicMs() - LISTED_MS;
    for (const [name, heardMs] of this.#processes) if (heardMs < oldMs) this.#processes.delete(name);
  }
}
