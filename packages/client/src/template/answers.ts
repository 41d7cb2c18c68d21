// What queries of a task's templates were answered last. Each is asked again and again, as a blocking query, for as
// long as a template reads it.
import { backoffMs, type Clock, type Logger, pause, type Random } from "@steppe/model";
import type { Query } from "../query.ts";

export interface AnswersParts {
  /** An answer came that is another one. */
  readonly changed: () => void;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

const RETRY = { baseMs: 250, maxMs: 60_000 };

interface Followed {
  readonly closing: AbortController;
  answer?: { readonly value: unknown };
  /** Of the last try. */
  problem: string;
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

  /** Why there is no newer answer; empty: for no reason known. */
  problem(name: string): string {
    return this.#followed.get(name)?.problem ?? "";
  }

  /** Asks these, and no others any more unless `keepsOthers`. */
  follow(queries: ReadonlyMap<string, Query>, keepsOthers: boolean): void {
    if (this.#closed) return;
    for (const [name, { closing }] of this.#followed) {
      if (keepsOthers || queries.has(name)) continue;
      closing.abort();
      this.#followed.delete(name);
    }
    for (const [name, query] of queries) {
      if (this.#followed.has(name)) continue;
      const followed: Followed = { closing: new AbortController(), problem: "" };
      this.#followed.set(name, followed);
      void this.#ask(query, followed);
    }
  }

  close(): void {
    this.#closed = true;
    for (const { closing } of this.#followed.values()) closing.abort();
  }

  async #ask(query: Query, followed: Followed): Promise<void> {
    const { changed, clock, random, logger } = this.#parts;
    const { signal } = followed.closing;
    let index = 0;
    for (let failures = 0; !signal.aborted; ) {
      try {
        // 0 would be answered at once, again and again, where nothing of its kind was ever written.
        const answer = await query.fetch(followed.answer === undefined ? 0 : Math.max(1, index), signal);
        if (signal.aborted) return;
        failures = 0;
        followed.problem = "";
        if (followed.answer !== undefined && answer.index === index) continue;
        // A smaller one is of a region that was set up again.
        index = answer.index;
        followed.answer = { value: answer.value };
        changed();
      } catch (error) {
        if (signal.aborted) return;
        followed.problem = error instanceof Error ? error.message : String(error);
        logger.debug({ err: error, query: query.name }, "a template's query failed; trying again");
        await pause(clock, backoffMs(RETRY, failures++, random), signal);
      }
    }
  }
}
