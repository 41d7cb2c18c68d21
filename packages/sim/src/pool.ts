// Runs many seeds on a pool of worker threads.
import { once } from "node:events";
import { Worker } from "node:worker_threads";
import type { Plan } from "./run.ts";

export interface SeedOutcome {
  readonly seed: number;
  readonly ok: boolean;
  /** The failure report. Empty if the seed passed. */
  readonly report: string;
  readonly events: number;
  readonly operations: number;
}

/** Runs one simulation per plan on `threads` threads, and calls `done` as each simulation finishes. */
export async function runSeeds(
  plans: readonly Plan[],
  threads: number,
  done: (outcome: SeedOutcome) => void,
  signal: AbortSignal = new AbortController().signal,
): Promise<void> {
  const left = [...plans];
  const workers = Array.from({ length: Math.min(threads, left.length) }, () => runThread(left, done, signal));
  await Promise.all(workers);
}

/**
 * A dead simulated process leaves abort signals that Node retains while they have listeners. The signals keep the whole
 * world alive, about 10 MB per seed, until their thread ends.
 */
const SEEDS_A_THREAD = 40;

/** Runs plans until none is left, and replaces the thread after every `SEEDS_A_THREAD` plans. */
async function runThread(left: Plan[], done: (outcome: SeedOutcome) => void, signal: AbortSignal): Promise<void> {
  while (left.length > 0 && !signal.aborted) {
    const worker = new Worker(new URL("./pool-thread.ts", import.meta.url));
    try {
      for (let n = 0; n < SEEDS_A_THREAD; n++) {
        const plan = signal.aborted ? undefined : left.shift();
        if (plan === undefined) break;
        worker.postMessage(plan);
        const [outcome] = (await once(worker, "message")) as [SeedOutcome];
        done(outcome);
      }
    } finally {
      await worker.terminate();
    }
  }
}
