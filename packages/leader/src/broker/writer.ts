import { Alarm, RETRY_MS } from "@steppe/concurrency";
import type { Clock, Logger } from "@steppe/model";
import { Evaluation } from "@steppe/proto";
import type { Propose } from "@steppe/server";

/**
 * Writes the broker's evaluation updates to the log in batches: the next batch gathers while one is in flight. Retries
 * until the write succeeds or the leadership term ends. The next leader derives any unwritten updates from the state.
 */
export class EvaluationWriter {
  readonly #term: number;
  readonly #deps: { readonly clock: Clock; readonly logger: Logger; readonly propose: Propose };
  readonly #signal: AbortSignal;
  #gathered: Evaluation[] = [];
  #writing = false;

  constructor(
    term: number,
    deps: { readonly clock: Clock; readonly logger: Logger; readonly propose: Propose },
    signal: AbortSignal,
  ) {
    this.#term = term;
    this.#deps = deps;
    this.#signal = signal;
  }

  write(evaluations: readonly Evaluation[]): void {
    this.#gathered.push(...evaluations);
    if (!this.#writing && this.#gathered.length > 0) void this.#drain();
  }

  async #drain(): Promise<void> {
    this.#writing = true;
    while (this.#gathered.length > 0 && !this.#signal.aborted) {
      const count = countFitting(this.#gathered);
      if (await this.#wrote(this.#gathered.slice(0, count))) this.#gathered.splice(0, count);
      else await new Alarm().wait(this.#deps.clock, RETRY_MS, this.#signal);
    }
    this.#writing = false;
  }

  async #wrote(Evaluations: Evaluation[]): Promise<boolean> {
    const { propose, logger } = this.#deps;
    try {
      const kind = { $case: "UpsertEvaluations", value: { Term: this.#term, Evaluations } } as const;
      const { Refusal: refusal } = await propose(kind, { signal: this.#signal });
      if (refusal !== undefined) logger.debug({ reason: refusal.Message }, "evaluations not written");
      return true;
    } catch (error) {
      if (!this.#signal.aborted) logger.warn({ err: error }, "writing evaluations failed; trying again");
      return false;
    }
  }
}

/** How many evaluations fit into one command (a quarter of the smallest payload limit); always at least one. */
function countFitting(evaluations: readonly Evaluation[]): number {
  let bytes = 0;
  let count = 0;
  for (const evaluation of evaluations.slice(0, COUNT_MAX)) {
    bytes += Evaluation.encode(evaluation).finish().length;
    if (count > 0 && bytes > BYTES_MAX) break;
    count += 1;
  }
  return count;
}

const COUNT_MAX = 500;
const BYTES_MAX = 256 * 1024;
