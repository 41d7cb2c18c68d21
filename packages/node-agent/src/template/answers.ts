// Caches the latest results of the queries of a task's templates. Each query is repeated as a blocking query for as
// long as a template reads it.
import { isDeepStrictEqual } from "node:util";
import { backoffMs, pause } from "@steppe/concurrency";
import { type Clock, type Logger, messageOf, type Random } from "@steppe/model";
import { type Query, Refusal } from "../query.ts";

export interface AnswersDeps {
  /** Called when a query has a new result, or is rejected before its first result. */
  readonly changed: () => void;
  /** How often a rejected query is retried; 0 = no limit. The default of 12 takes about five minutes, as in Nomad. */
  readonly refusalsMax?: number | undefined;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

const RETRY = { baseMs: 250, maxMs: 60_000 };

const REFUSALS_MAX = 12;

/** Limits the watched queries that the last rendering did not read. They accumulate while any result is missing. */
const OTHERS_MAX = 1_000;

interface QueryWatch {
  readonly query: Query;
  readonly closing: AbortController;
  /** Resolves once the first try has ended. */
  readonly tried: PromiseWithResolvers<void>;
  answer: { readonly value: unknown } | undefined;
  /** The error of the last attempt, or empty if it succeeded. */
  problem: string;
  /** The number of consecutive rejections. */
  refusals: number;
}

export class Answers {
  readonly #deps: AnswersDeps;
  readonly #watches = new Map<string, QueryWatch>();
  #closed = false;

  constructor(deps: AnswersDeps) {
    this.#deps = deps;
  }

  /** The query's latest result, or undefined before the first one. */
  recall<T>({ name }: Query<T>): { readonly value: T } | undefined {
    return this.#watches.get(name)?.answer as { readonly value: T } | undefined;
  }

  /** The query's name, followed by its last error if it has one. */
  describe(name: string): string {
    const problem = this.#watches.get(name)?.problem ?? "";
    return problem === "" ? name : `${name} (${problem})`;
  }

  /** Whether the servers' current value differs from the cached result. */
  async isBehind({ name }: Query, signal: AbortSignal): Promise<boolean> {
    const watch = this.#watches.get(name);
    if (watch?.query.peek === undefined) return false;
    return !isDeepStrictEqual(await watch.query.peek(signal), watch.answer?.value);
  }

  throwIfRefused(): void {
    const { refusalsMax = REFUSALS_MAX } = this.#deps;
    for (const [name, { refusals }] of this.#watches) {
      if (refusalsMax > 0 && refusals > refusalsMax) throw new Error(this.describe(name));
    }
  }

  /** Refetches the secrets that Vault revokes along with the old token. Resolves after one attempt for each. */
  async replaceLeased(): Promise<void> {
    const leased = [...this.#watches.values()].filter((it) => it.answer && it.query.endsWithToken?.(it.answer.value));
    for (const { closing } of leased) closing.abort();
    if (!this.#closed) await Promise.all(leased.map(({ query, answer }) => this.#begin(query, answer).tried.promise));
  }

  /** Watches `queries`. Stops watching all other queries, unless `keepsOthers` is set. */
  follow(queries: ReadonlyMap<string, Query>, keepsOthers: boolean): void {
    if (this.#closed) return;
    for (const [name, { closing }] of this.#watches) {
      if (queries.has(name) || (keepsOthers && this.#watches.size < queries.size + OTHERS_MAX)) continue;
      closing.abort();
      this.#watches.delete(name);
    }
    for (const [name, query] of queries) if (!this.#watches.has(name)) this.#begin(query, undefined);
  }

  #begin(query: Query, answer: QueryWatch["answer"]): QueryWatch {
    const [closing, tried] = [new AbortController(), Promise.withResolvers<void>()];
    const watch: QueryWatch = { query, closing, tried, answer, problem: "", refusals: 0 };
    this.#watches.set(query.name, watch);
    void this.#fetchLoop(watch).finally(tried.resolve);
    return watch;
  }

  close(): void {
    this.#closed = true;
    for (const { closing } of this.#watches.values()) closing.abort();
    this.#watches.clear();
  }

  async #fetchLoop(watch: QueryWatch): Promise<void> {
    const { changed, clock, random, logger } = this.#deps;
    const { query, closing, tried } = watch;
    const { signal } = closing;
    let index: number | undefined;
    for (let failures = 0; !signal.aborted; ) {
      try {
        // Data that was never written has index 0, which never blocks. Use 1 to avoid a busy loop.
        const answer = await query.fetch(index === undefined ? 0 : Math.max(1, index), signal);
        if (signal.aborted) return;
        failures = 0;
        watch.problem = "";
        watch.refusals = 0;
        if (answer.index === index) continue;
        // Accept a lower index too: it means that the region was rebuilt.
        index = answer.index;
        watch.answer = { value: answer.value };
        tried.resolve();
        changed();
      } catch (error) {
        if (signal.aborted) return;
        watch.problem = messageOf(error);
        watch.refusals = error instanceof Refusal ? watch.refusals + 1 : 0;
        tried.resolve();
        if (watch.refusals > 0 && watch.answer === undefined) changed();
        logger.debug({ err: error, query: query.name }, "template query failed; retrying");
        await pause(clock, backoffMs(RETRY, failures++, random), signal);
      }
    }
  }
}
