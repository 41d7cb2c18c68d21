// Lowe's just-in-time linearization, for a register. It sweeps the history once, keeps every configuration that explains
// it so far, and places an operation only when that or another one returns. Its memory does not grow with the history.
//
// linearizable.ts tries every subset of the unknown operations, so a few dozen defeat it. Knowing the model avoids that:
//
// 1. A read or a mismatch is placed as soon as the state allows, since it changes nothing.
// 2. When a write is placed, the other writes in progress may have come just before it, unseen. They become optional.
// 3. Of operations with the same effect, the one that must return first is placed first, and an unknown one last.
// 4. An unknown operation is used only on the way to a state that an operation in progress needs.
import { deadlineOf } from "../judgement.ts";
import type { Budget } from "./budget.ts";
import { type Effect, effectsOf, INITIAL, Supply } from "./effects.ts";
import { type Approximation, type Configuration, Frontier, intersect, subtract } from "./frontier.ts";
import type { RegisterOperation } from "./operation.ts";

/** An acknowledged operation in progress. */
interface Pending {
  readonly operation: RegisterOperation;
  readonly effect: Effect;
  readonly bit: bigint;
}

/**
 * An operation by whose end the history is no longer linearizable, or undefined. `operations` are sorted by start, and
 * none failed. Approximates from both sides, ever more closely, until one side decides.
 */
export function findUnplaceable(
  operations: readonly RegisterOperation[],
  budget: Budget,
): RegisterOperation | undefined {
  const effects = effectsOf(operations);
  for (let width = 1; ; width *= 4) {
    const narrow: Approximation = { width, overflow: "drop", isExact: true };
    const suspect = new Sweep(narrow, budget).run(operations, effects);
    if (suspect === undefined || narrow.isExact) return suspect;
    const culprit = new Sweep({ width, overflow: "merge", isExact: true }, budget).run(operations, effects);
    if (culprit !== undefined) return culprit;
  }
}

class Sweep {
  readonly #approximation: Approximation;
  readonly #budget: Budget;
  readonly #supply = new Supply();
  /** By their end. */
  readonly #pending: Pending[] = [];
  #bitsInUse = 0n;
  #configurations: Configuration[] = [{ state: INITIAL, must: 0n, may: 0n, used: [] }];

  constructor(approximation: Approximation, budget: Budget) {
    this.#approximation = approximation;
    this.#budget = budget;
  }

  run(operations: readonly RegisterOperation[], effects: readonly Effect[]): RegisterOperation | undefined {
    for (let n = 0; ; ) {
      const [operation, effect, first] = [operations[n], effects[n], this.#pending[0]];
      // Operations that touch may have overlapped.
      if (first !== undefined && deadlineOf(first.operation) < (operation?.start ?? Infinity)) {
        this.#complete(first);
        if (this.#configurations.length === 0) return first.operation;
      } else if (operation === undefined || effect === undefined) {
        return undefined;
      } else {
        this.#invoke(operation, effect);
        n++;
      }
    }
  }

  #invoke(operation: RegisterOperation, effect: Effect): void {
    if (operation.outcome !== "ok") {
      this.#supply.add(effect);
      return;
    }
    this.#budget.spend(this.#pending.length + this.#configurations.length);
    const bit = ~this.#bitsInUse & (this.#bitsInUse + 1n);
    this.#bitsInUse |= bit;
    const position = this.#pending.findLastIndex((it) => deadlineOf(it.operation) <= deadlineOf(operation)) + 1;
    this.#pending.splice(position, 0, { operation, effect, bit });
    for (const it of this.#configurations) {
      if (!isSatisfied(effect, it.state)) it.must |= bit;
      if (effect.kind === "write" || effect.kind === "swap") it.may |= bit;
    }
  }

  /** Continues each configuration in every way that ends with placing the operation. */
  #complete({ bit }: Pending): void {
    const next = new Frontier(this.#approximation, this.#budget);
    const visited = new Frontier(this.#approximation, this.#budget);
    const queue: Configuration[] = [];
    const visit = (configuration: Configuration): void => {
      if (((configuration.must | configuration.may) & bit) === 0n) {
        next.add(configuration);
        return;
      }
      const added = visited.add(configuration);
      if (added !== undefined) queue.push(added);
    };
    for (const it of this.#configurations) {
      if ((it.must & bit) === 0n && (it.may & bit) !== 0n) next.add({ ...it, may: it.may & ~bit });
      visit(it);
    }
    for (const configuration of queue) this.#expand(configuration, visit);

    this.#pending.shift();
    this.#bitsInUse &= ~bit;
    this.#configurations = next.list();
    this.#settle();
  }

  #expand(configuration: Configuration, visit: (next: Configuration) => void): void {
    const { state, must, may, used } = configuration;
    const tried: Effect[] = [];
    const isUntried = (effect: Effect): boolean =>
      (effect.kind === "write" || effect.from === state) && !tried.includes(effect);
    const wanted: number[] = [];
    let wantsAnyChange = false;
    for (const { effect, bit } of this.#pending) {
      if ((may & bit) !== 0n && isUntried(effect)) {
        tried.push(effect);
        visit(this.#place(configuration, effect, bit, used));
      }
      if ((must & bit) === 0n) continue;
      if (effect.kind === "mismatch") wantsAnyChange = true;
      else if (effect.kind !== "write") wanted.push(effect.from);
    }
    const unknown = this.#supply.leadingTo(wantsAnyChange ? undefined : wanted);
    this.#budget.spend(this.#pending.length + unknown.length);
    for (const effect of unknown) {
      const { id } = effect;
      if (!isUntried(effect) || used.filter((it) => it === id).length >= this.#supply.count(id)) continue;
      visit(this.#place(configuration, effect, 0n, used.toSpliced(used.findLastIndex((it) => it < id) + 1, 0, id)));
    }
  }

  #place({ must, may }: Configuration, { kind, to }: Effect, bit: bigint, used: readonly number[]): Configuration {
    this.#budget.spend(this.#pending.length + used.length);
    let placed = bit;
    for (const { effect, bit } of this.#pending) {
      if (isSatisfied(effect, to) || (kind === "write" && effect.kind === "write")) placed |= bit;
    }
    return { state: to, must: must & ~placed, may: may & ~bit, used };
  }

  /** Takes from the supply what every configuration has used, which keeps their lists short. */
  #settle(): void {
    let common = this.#configurations[0]?.used ?? [];
    for (const { used } of this.#configurations) common = intersect(common, used);
    if (common.length === 0) return;
    for (const id of common) this.#supply.take(id);
    for (const it of this.#configurations) it.used = subtract(it.used, common);
  }
}

function isSatisfied({ kind, from }: Effect, state: number): boolean {
  return kind === "read" ? from === state : kind === "mismatch" && from !== state;
}
