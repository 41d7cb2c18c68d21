// The runners of this node's allocations, from their creation until garbage collection.
import type { Clock, Logger, Tracer } from "@steppe/model";
import { AllocationUpdate, type AssignedAllocation, type Job } from "@steppe/proto";
import { isTerminal } from "../alloc/client-status.ts";
import { AllocRunner, type AllocRunnerDeps } from "../alloc/runner.ts";
import { StartSpans } from "./start-spans.ts";

/** The status reports that the servers have not acknowledged yet. */
export interface Outbox {
  add(update: AllocationUpdate): void;
  has(allocId: string): boolean;
  drop(allocId: string): void;
  /** Sends the reports without the batching delay, and resolves when the servers have them. */
  flushed(): Promise<void>;
}

/** The dependencies that the files of this folder share. */
export interface AllocationsDeps {
  readonly runners: Runners;
  readonly outbox: Outbox;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Aborts when the agent stops. */
  readonly signal: AbortSignal;
}

export class Runners {
  readonly #byId = new Map<string, AllocRunner>();
  readonly #deps: AllocRunnerDeps;
  readonly #outbox: Outbox;
  readonly #onEnded: (runner: AllocRunner) => void;
  readonly #spans: StartSpans | undefined;

  constructor(
    deps: Omit<AllocRunnerDeps, "report">,
    outbox: Outbox,
    onEnded: (runner: AllocRunner) => void,
    tracer?: Tracer,
  ) {
    this.#spans = tracer && new StartSpans(tracer, deps.clock);
    this.#deps = { ...deps, report: (update) => this.#report(update), flushReports: () => outbox.flushed() };
    this.#outbox = outbox;
    this.#onEnded = onEnded;
  }

  get all(): AllocRunner[] {
    return [...this.#byId.values()];
  }

  /** The runners that are not terminal. */
  get live(): AllocRunner[] {
    return this.all.filter(({ terminal }) => !terminal);
  }

  get(id: string): AllocRunner | undefined {
    return this.#byId.get(id);
  }

  /** If no runner can be created, reports the allocation as failed and returns undefined. */
  create(assigned: AssignedAllocation, job: Job): AllocRunner | undefined {
    try {
      const runner = new AllocRunner(assigned, job, this.#deps);
      this.#byId.set(assigned.ID, runner);
      void runner.ended.then(() => this.#onEnded(runner));
      return runner;
    } catch (error) {
      this.#deps.logger.error({ err: error, alloc: assigned.ID }, "allocation cannot be run");
      const ClientDescription = `Unable to run: ${(error as Error).message}`;
      this.#outbox.add(AllocationUpdate.create({ ID: assigned.ID, ClientStatus: "failed", ClientDescription }));
      return undefined;
    }
  }

  start(id: string): void {
    this.#inBackground(id, (runner) => runner.start(this.get(runner.assigned.PreviousAllocation), () => this.all));
  }

  stop(id: string): void {
    this.#inBackground(id, (runner) => runner.stop());
  }

  delete(id: string): void {
    this.get(id)?.discard();
    this.#byId.delete(id);
  }

  #inBackground(id: string, action: (runner: AllocRunner) => Promise<void>): void {
    const runner = this.get(id);
    if (runner === undefined) return;
    action(runner).catch((err) => this.#deps.logger.error({ err, alloc: id }, "allocation runner failed"));
  }

  #report(update: AllocationUpdate): void {
    this.#outbox.add(update);
    const runner = this.get(update.ID);
    if (runner !== undefined) this.#spans?.observe(runner, update);
    // A singleton's handover waits for this report, so the report skips the batching delay.
    if (isTerminal(update.ClientStatus) && runner?.assigned.Singleton) void this.#outbox.flushed();
  }
}
