import { createMutex, retry } from "@steppe/concurrency";
import { type RegionBus, yieldToRequests } from "@steppe/log";
import type { Clock, Logger, Random, Tracer } from "@steppe/model";
import { schedule, scheduling, splitPlan, Underway, VerdictCache } from "@steppe/scheduler";
import { inSlices, type Meter, NO_METER, onAppliedOf, proposeTo, type Replica, serveSpans } from "@steppe/server";
import { meteredBus, meteredPlans, meteredSchedules } from "./metered.ts";
import { Worker } from "./worker.ts";

export interface WorkerSettings {
  readonly count: number;
  /** The scheduler types whose evaluations the workers process. */
  readonly types: readonly string[];
}

export interface WorkersDeps {
  /** The prefix of the workers' names, which must be unique in the region. */
  readonly name: string;
  readonly replica: Replica;
  readonly bus: RegionBus;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly meter?: Meter;
  /** The process's spans, which other servers can ask for until the workers stop, even if their count is 0. */
  readonly tracer?: Tracer | undefined;
  /** The number of API requests that await a response from this process. Scheduling gives them priority. */
  readonly waiting?: { readonly requests: number };
}

export interface Workers {
  readonly all: readonly Worker[];
  readonly settings: WorkerSettings;
  /** Each worker, with its name and its start time in Unix nanoseconds. */
  readonly running: readonly { readonly name: string; readonly startedNs: number; readonly worker: Worker }[];
  /** Lets the old workers finish their evaluations, then creates workers with the new settings. */
  configure(settings: WorkerSettings): Promise<void>;
  /** Resolves once the workers have finished their current evaluations. */
  stop(): Promise<void>;
}

/**
 * Bytes of a log record reserved for everything but the plan: the entry's time, the request ID, and the random bytes
 * from which new IDs are derived.
 */
const ENTRY_HEADROOM = 1024;
const RETRY_MS = 500;

/**
 * Starts workers on one replica once it has caught up with the log, so that evaluations go to other workers until then.
 * More than one worker per process gains nothing, because scheduling is synchronous.
 */
export function startWorkers(settings: WorkerSettings, deps: WorkersDeps): Workers {
  return new Pool(settings, deps);
}

class Pool implements Workers {
  readonly #deps: WorkersDeps;
  #settings: WorkerSettings;
  #running: Workers["running"] = [];
  #stopping = new AbortController();
  #started: Promise<void> = Promise.resolve();
  /** Serializes `configure` and `stop`. */
  readonly #inOrder = createMutex();
  /** Numbers the workers. Names are never reused, so messages about an old worker are not applied to a new one. */
  #made = 0;

  constructor(settings: WorkerSettings, deps: WorkersDeps) {
    this.#settings = settings;
    this.#deps = deps;
    this.#start();
  }

  get running(): Workers["running"] {
    return this.#running;
  }

  get all(): readonly Worker[] {
    return this.#running.map(({ worker }) => worker);
  }

  get settings(): WorkerSettings {
    return this.#settings;
  }

  configure(settings: WorkerSettings): Promise<void> {
    return this.#inOrder(async () => {
      await this.#end();
      this.#settings = settings;
      this.#start();
    });
  }

  async stop(): Promise<void> {
    await this.#inOrder(() => this.#end());
  }

  #start(): void {
    const { count, types } = this.#settings;
    this.#stopping = new AbortController();
    const { bus, tracer } = this.#deps;
    if (tracer !== undefined) serveSpans(bus, tracer, this.#stopping.signal);
    const startedNs = this.#deps.clock.wallNs();
    this.#running = Array.from({ length: count }, () => {
      const name = `${this.#deps.name}/${this.#made++}`;
      return { name, startedNs, worker: createWorker(name, types, this.#deps) };
    });
    this.#started = count === 0 ? Promise.resolve() : startWhenCaughtUp(this.all, this.#deps, this.#stopping.signal);
  }

  async #end(): Promise<void> {
    this.#stopping.abort();
    await this.#started;
    await Promise.all(this.all.map((worker) => worker.stop()));
  }
}

async function startWhenCaughtUp(workers: readonly Worker[], deps: WorkersDeps, signal: AbortSignal): Promise<void> {
  const { freshness, applier } = deps.replica;
  const start = async () => {
    await applier.waitFor(await freshness.lastIndex(signal), signal);
    for (const worker of workers) worker.start();
  };
  await retry(deps.clock, signal, start, (err) => {
    deps.logger.warn({ err }, "workers are waiting for the log to become reachable");
    return RETRY_MS;
  });
}

function createWorker(
  name: string,
  types: readonly string[],
  { replica, bus, clock, random, logger, meter = NO_METER, waiting, tracer }: WorkersDeps,
): Worker {
  const { view, applier, log } = replica;
  const cache = new VerdictCache();
  const underway = new Underway(view);
  const stopwatch = () => clock.monotonicMs() * 1e6;
  const context = () => ({ now: clock.wallNs(), random, cache, underway, stopwatch });
  return new Worker(
    { name, types },
    {
      clock,
      random,
      logger,
      tracer,
      bus: meteredBus(bus, meter, clock),
      view,
      propose: meteredPlans(proposeTo(replica), meter, clock),
      onApplied: onAppliedOf(replica),
      waitFor: (index, signal) => applier.waitForApplied(index, signal),
      ...meteredSchedules(
        {
          schedule: (evaluation) => schedule(view, evaluation, context()),
          scheduleLarge: (evaluation) =>
            applier.hold(async () => {
              await yieldToRequests(clock);
              const plan = await inSlices(scheduling(view, evaluation, context()), clock);
              await yieldToRequests(clock);
              return plan;
            }),
        },
        meter,
        clock,
      ),
      underway,
      ...(waiting && { givesWay: () => waiting.requests > 0 }),
      splitPlan: (plan) => splitPlan(plan, log.payloadMax - ENTRY_HEADROOM),
    },
  );
}
