// The transactions of a `list-append` workload.
import type { TransactionStep } from "../schema/scenario.ts";
import type { Request } from "./clients.ts";
import { Values } from "./values.ts";

/** Few keys at a time, so that transactions conflict. */
const ACTIVE_KEYS = 4;
/** A key is then replaced, because every read returns its whole list. */
const APPENDS_PER_KEY = 32;
const STEPS_MAX = 4;

export class Transactions {
  readonly #values: Values;
  /** For each key so far, how many appends were acknowledged. */
  readonly #appends = new Map<string, number>();
  readonly #active: string[];

  constructor(values: Values) {
    this.#values = values;
    this.#active = Array.from({ length: ACTIVE_KEYS }, () => this.#newKey());
  }

  next(mayAppend: boolean): Request {
    const steps = Array.from({ length: 1 + randomBelow(STEPS_MAX) }, (): TransactionStep => {
      const key = this.#active[randomBelow(ACTIVE_KEYS)] ?? "";
      return mayAppend && Math.random() < 0.5 ? ["append", key, this.#values.next()] : ["read", key];
    });
    return { op: "transaction", steps };
  }

  /** Always to one list, so that a few appends show whether a read returns several values correctly. */
  append(): Request {
    return { op: "transaction", steps: [["append", this.#active[0] ?? "", this.#values.next()]] };
  }

  /** Reads before appends, and reads after an append. The lists are new, and no other transaction uses them. */
  mixedForms(): Request[] {
    const scratch = new Values();
    const read = (key: number): TransactionStep => ["read", scratch.key(key)];
    const append = (key: number): TransactionStep => ["append", scratch.key(key), this.#values.next()];
    return [
      { op: "transaction", steps: [read(0), append(0), append(1)] },
      { op: "transaction", steps: [append(0), append(0), read(0), read(2)] },
    ];
  }

  readAll(): Request {
    return { op: "transaction", steps: [...this.#appends.keys()].map((key) => ["read", key]) };
  }

  /** Failed appends do not count: an outage would retire the very lists that its fault may have damaged. */
  countCommitted({ steps = [] }: Request): void {
    for (const [action, key] of steps) {
      if (action !== "append") continue;
      const appends = (this.#appends.get(key) ?? 0) + 1;
      this.#appends.set(key, appends);
      if (appends === APPENDS_PER_KEY) this.#active[this.#active.indexOf(key)] = this.#newKey();
    }
  }

  #newKey(): string {
    const key = this.#values.key(this.#appends.size);
    this.#appends.set(key, 0);
    return key;
  }
}

function randomBelow(limit: number): number {
  return Math.floor(Math.random() * limit);
}
