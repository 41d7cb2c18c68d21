// Runs simulations on worker threads.
import { once } from "node:events";
import { Worker } from "node:worker_threads";
import type { Plan, RunResult } from "./run.ts";

export interface SeedTask {
  readonly plan: Plan;
  /** The name of the mutant to run instead of the real code. */
  readonly mutant?: string;
}

export interface SeedOutcome extends Pick<RunResult, "failures" | "events" | "operations" | "reached"> {
  readonly seed: number;
  /** The failure report. Empty if the seed passed, or ran a mutant. */
  readonly report: string;
}

/** Plays a task, on a thread or in this process. */
export interface Player {
  run(task: SeedTask): Promise<Pick<SeedOutcome, "failures"> & { readonly report?: string }>;
}

/**
 * A dead simulated process leaves abort signals that Node retains while they have listeners. The signals keep the whole
 * world alive, about 10 MB per seed, until their thread ends.
 */
const SEEDS_A_THREAD = 40;

/** Runs one simulation at a time, on a worker thread that is replaced after every `SEEDS_A_THREAD`. */
export class SeedThread implements Player {
  #worker: Worker | undefined;
  #seeds = 0;

  async run(task: SeedTask): Promise<SeedOutcome> {
    const worker = this.#worker ?? new Worker(new URL("./pool-thread.ts", import.meta.url));
    // Stays unset if the thread dies, so that the next run gets a new one.
    this.#worker = undefined;
    worker.postMessage(task);
    const [outcome] = (await once(worker, "message")) as [SeedOutcome];
    this.#worker = worker;
    if (++this.#seeds % SEEDS_A_THREAD === 0) await this.close();
    return outcome;
  }

  async close(): Promise<void> {
    await this.#worker?.terminate();
    this.#worker = undefined;
  }
}

/** Calls `work` for each item, on `threads` threads. */
export async function onThreads<T>(
  items: readonly T[],
  threads: number,
  work: (item: T, thread: SeedThread) => Promise<void>,
  signal?: AbortSignal,
): Promise<void> {
  const left = [...items];
  const drain = async (thread: SeedThread) => {
    while (left.length > 0 && !signal?.aborted) await work(left.shift() as T, thread);
  };
  const pool = Array.from({ length: threads }, () => new SeedThread());
  await Promise.all(pool.map((thread) => drain(thread).finally(() => thread.close())));
}

/** Runs one simulation per plan on `threads` threads, and calls `done` as each simulation finishes. */
export function runSeeds(
  plans: readonly Plan[],
  threads: number,
  done: (outcome: SeedOutcome) => void,
  signal?: AbortSignal,
): Promise<void> {
  return onThreads(plans, threads, async (plan, thread) => done(await thread.run({ plan })), signal);
}
