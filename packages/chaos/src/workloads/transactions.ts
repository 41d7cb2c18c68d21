// The transactions of a `list-append` workload.
import type { TransactionStep } from "../schema/scenario.ts";
import type { Request } from "./clients.ts";
import type { Values } from "./values.ts";

/** Few keys at a time, so that transactions conflict. */
const ACTIVE_KEYS = 4;
/** A key is then replaced, because every read returns its whole list. */
const APPENDS_PER_KEY = 32;
const STEPS_MAX = 4;

export class Transactions {
  readonly #values: Values;
  /** By the number of the key. */
  readonly #appends: number[] = Array.from({ length: ACTIVE_KEYS }, () => 0);
  readonly #active: number[] = [...this.#appends.keys()];

  constructor(values: Values) {
    this.#values = values;
  }

  next(mayAppend: boolean): Request {
    const steps = Array.from({ length: 1 + randomBelow(STEPS_MAX) }, (): TransactionStep => {
      const slot = randomBelow(ACTIVE_KEYS);
      return mayAppend && Math.random() < 0.5
        ? this.#appendAt(slot)
        : ["read", this.#values.key(this.#active[slot] ?? 0)];
    });
    return { op: "transaction", steps };
  }

  /** Always to one list, so that a few appends show whether a read returns several values correctly. */
  append(): Request {
    return { op: "transaction", steps: [this.#appendAt(0)] };
  }

  readAll(): Request {
    return { op: "transaction", steps: this.#appends.map((_, key) => ["read", this.#values.key(key)]) };
  }

  #appendAt(slot: number): TransactionStep {
    const key = this.#active[slot] ?? 0;
    this.#appends[key] = (this.#appends[key] ?? 0) + 1;
    if (this.#appends[key] === APPENDS_PER_KEY) this.#active[slot] = this.#appends.push(0) - 1;
    return ["append", this.#values.key(key), this.#values.next()];
  }
}

function randomBelow(limit: number): number {
  return Math.floor(Math.random() * limit);
}
