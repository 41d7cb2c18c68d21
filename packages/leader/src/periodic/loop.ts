import { Alarm, RETRY_MS } from "@steppe/concurrency";
import type { LaunchPeriodic } from "@steppe/proto";
import { isSingleton, type JobKey } from "@steppe/state";
import { Heap } from "../heap.ts";
import { dueAtNs, launchNow } from "./decide.ts";
import type { PeriodicDeps } from "./deps.ts";

interface Due {
  readonly key: JobKey;
  readonly atNs: number;
}

/**
 * Launches periodic jobs at their cron ticks during one term. The state records each job's last launch, and only a
 * later tick launches the job again. So a tick launches once even if several leaders propose it, and the next leader
 * launches a missed tick.
 */
export class PeriodicLauncher {
  readonly #term: number;
  readonly #deps: PeriodicDeps;
  readonly #signal: AbortSignal;
  readonly #alarm: Alarm = new Alarm();
  readonly #heap: Heap<Due> = new Heap(
    (a, b) => a.atNs < b.atNs,
    (due) => this.#due.get(due.key) === due,
  );
  /** Each job's valid heap entry. All other entries in the heap are stale. */
  readonly #due: Map<JobKey, Due> = new Map();
  readonly #launching: Set<JobKey> = new Set();

  constructor(term: number, deps: PeriodicDeps, signal: AbortSignal) {
    this.#term = term;
    this.#deps = deps;
    this.#signal = signal;
  }

  async run(): Promise<void> {
    const { view, clock, onApplied } = this.#deps;
    const unsubscribe = onApplied(({ changes }) => {
      for (const key of changes.jobs) this.#plan(key);
    });
    await this.#planAll([...view.jobs.periodic].map(({ key }) => key));
    while (!this.#signal.aborted) {
      for (let due = this.#heap.peek(); due !== undefined && due.atNs <= clock.wallNs(); due = this.#heap.peek()) {
        this.#due.delete(due.key);
        void this.#launch(due.key);
      }
      const nextNs = this.#heap.peek()?.atNs ?? Number.POSITIVE_INFINITY;
      await this.#alarm.wait(clock, (nextNs - clock.wallNs()) / 1e6, this.#signal);
    }
    unsubscribe();
  }

  /**
   * Plans each job's next launch. Yields to the event loop regularly: parsing a cron expression takes 0.1 ms, and the
   * renewal of the leader's lease must not wait.
   */
  async #planAll(keys: readonly JobKey[]): Promise<void> {
    for (const [i, key] of keys.entries()) {
      if (i % SLICE === SLICE - 1) await new Alarm().wait(this.#deps.clock, 0, this.#signal);
      if (this.#signal.aborted) return;
      this.#plan(key);
    }
  }

  #plan(key: JobKey): void {
    const { view, ticks } = this.#deps;
    const job = view.jobs.byKey.get(key);
    // Skips singletons: the region that holds the job's lease launches them, in `federation/src/singleton`.
    const atNs =
      job === undefined || isSingleton(view, job.job) || this.#launching.has(key) ? undefined : dueAtNs(job, ticks);
    if (this.#due.get(key)?.atNs === atNs) return;
    this.#due.delete(key);
    if (atNs === undefined) return;
    const due = { key, atNs };
    this.#due.set(key, due);
    this.#heap.push(due);
    this.#alarm.ring();
  }

  async #launch(key: JobKey): Promise<void> {
    const { view, clock, ticks } = this.#deps;
    const job = view.jobs.byKey.get(key);
    const LaunchTime = job === undefined ? undefined : launchNow(job, clock.wallNs(), ticks);
    if (job !== undefined && LaunchTime !== undefined) {
      const { Namespace, ID: JobID } = job.job;
      this.#launching.add(key);
      await this.#propose({ Namespace, JobID, LaunchTime, Term: this.#term, Forced: false });
      this.#launching.delete(key);
    }
    if (!this.#signal.aborted) this.#plan(key);
  }

  async #propose(value: LaunchPeriodic): Promise<void> {
    const { clock, logger, propose } = this.#deps;
    const job = value.JobID;
    try {
      const { Refusal } = await propose({ $case: "LaunchPeriodic", value }, { signal: this.#signal });
      if (Refusal === undefined) return;
      logger.debug({ job, reason: Refusal.Message }, "periodic job not launched");
    } catch (error) {
      if (this.#signal.aborted) return;
      logger.warn({ err: error, job }, "periodic launch failed; trying again");
    }
    // The tick is still due, so without this delay the launch would be retried immediately.
    await new Alarm().wait(clock, RETRY_MS, this.#signal);
  }
}

const SLICE = 200;
