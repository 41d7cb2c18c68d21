// What queries of a task's templates were answered last. Each is asked again and again, as a blocking query, for as
// long as a template reads it.
import { isDeepStrictEqual } from "node:util";
import { backoffMs, type Clock, type Logger, pause, type Random } from "@steppe/model";
import { type Query, Refusal } from "../query.ts";

export interface AnswersParts {
  /** An answer came that is another one. */
  readonly changed: () => void;
  /** Tries after which a refusal is final; 0: never. Default 12, which take about five minutes, as in Nomad. */
  readonly refusalsMax?: number | undefined;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

const RETRY = { baseMs: 250, maxMs: 60_000 };

const REFUSALS_MAX = 12;

/** Of the queries that the last rendering did not read. They pile up while one answer stays missing. */
const OTHERS_MAX = 1_000;

interface Followed {
  readonly query: Query;
  readonly closing: AbortController;
  /** Resolves once the first try has ended. */
  readonly tried: PromiseWithResolvers<void>;
  answer: { readonly value: unknown } | undefined;
  /** Of the last try. */
  problem: string;
  /** In a row. */
  refusals: number;
}

export class Answers {
  readonly #parts: AnswersParts;
  readonly #followed = new Map<string, Followed>();
  #closed = false;

  constructor(parts: AnswersParts) {
    this.#parts = parts;
  }

  /** Undefined until there is an answer. */
  recall<T>({ name }: Query<T>): { readonly value: T } | undefined {
    return this.#followed.get(name)?.answer as { readonly value: T } | undefined;
  }

  /** Its name, and why there is no answer if that is known. */
  describe(name: string): string {
    const problem = this.#followed.get(name)?.problem ?? "";
    return problem === "" ? name : `${name} (${problem})`;
  }

  /** Whether the regions now give another answer than the last one that has arrived. */
  async isBehind({ name }: Query, signal: AbortSignal): Promise<boolean> {
    const followed = this.#followed.get(name);
    if (followed?.query.peek === undefined) return false;
    return !isDeepStrictEqual(await followed.query.peek(signal), followed.answer?.value);
  }

  throwIfRefused(): void {
    const { refusalsMax = REFUSALS_MAX } = this.#parts;
    for (const [name, { refusals }] of this.#followed) {
      if (refusalsMax > 0 && refusals > refusalsMax) throw new Error(this.describe(name));
    }
  }

  /** Asks again for what Vault revokes with a token. Resolves when each has been tried once. */
  async replaceLeased(): Promise<void> {
    const leased = [...this.#followed.values()].filter((it) => it.answer && it.query.endsWithToken?.(it.answer.value));
    for (const { closing } of leased) closing.abort();
    if (!this.#closed) await Promise.all(leased.map(({ query, answer }) => this.#begin(query, answer).tried.promise));
  }

  /** Asks these, and no others any more unless `keepsOthers`. */
  follow(queries: ReadonlyMap<string, Query>, keepsOthers: boolean): void {
    if (this.#closed) return;
    for (const [name, { closing }] of this.#followed) {
      if (queries.has(name) || (keepsOthers && this.#followed.size < queries.size + OTHERS_MAX)) continue;
      closing.abort();
      this.#followed.delete(name);
    }
    for (const [name, query] of queries) if (!this.#followed.has(name)) this.#begin(query, undefined);
  }

  #begin(query: Query, answer: Followed["answer"]): Followed {
    const [closing, tried] = [new AbortController(), Promise.withResolvers<void>()];
    const followed: Followed = { query, closing, tried, answer, problem: "", refusals: 0 };
    this.#followed.set(query.name, followed);
    void this.#ask(followed).finally(tried.resolve);
    return followed;
  }

  close(): void {
    this.#closed = true;
    for (const { closing } of this.#followed.values()) closing.abort();
    this.#followed.clear();
  }

  async #ask(followed: Followed): Promise<void> {
    const { changed, clock, random, logger } = this.#parts;
    const { query, closing, tried } = followed;
    const { signal } = closing;
    let index: number | undefined;
    for (let failures = 0; !signal.aborted; ) {
      try {
        // 0 would be answered at once, again and again, where nothing of its kind was ever written.
        const answer = await query.fetch(index === undefined ? 0 : Math.max(1, index), signal);
        if (signal.aborted) return;
        failures = 0;
        followed.problem = "";
        followed.refusals = 0;
        if (answer.index === index) continue;
        // A smaller one is of a region that was set up again.
        index = answer.index;
        followed.answer = { value: answer.value };
        tried.resolve();
        changed();
      } catch (error) {
        if (signal.aborted) return;
        followed.problem = error instanceof Error ? error.message : String(error);
        followed.refusals = error instanceof Refusal ? followed.refusals + 1 : 0;
        tried.resolve();
        if (followed.refusals > 0 && followed.answer === undefined) changed();
        logger.debug({ err: error, query: query.name }, "template query failed; retrying");
        await pause(clock, backoffMs(RETRY, failures++, random), signal);
      }
    }
  }
}
