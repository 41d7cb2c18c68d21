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
import { canChange, type Effect, effectsOf, INITIAL, Supply } from "./effects.ts";
import { type Approximation, type Configuration, Frontier, type Guesses, intersect, subtract } from "./frontier.ts";
import type { RegisterOperation } from "./operation.ts";

/** An acknowledged operation in progress. */
interface Pending {
  readonly operation: RegisterOperation;
  readonly effect: Effect;
  readonly bit: bigint;
}

type Visit = (next: Configuration) => void;

/** The first operation that no configuration can place, if any. `operations` are sorted by start, and none failed. */
export function search(
  operations: readonly RegisterOperation[],
  approximation: Approximation,
  budget: Budget,
): RegisterOperation | undefined {
  budget.spend(operations.length);
  const effects = effectsOf(operations);
  const sweep = new Sweep(approximation, budget);
  for (const [n, operation] of operations.entries()) {
    const unplaced = sweep.advanceTo(operation.start);
    if (unplaced !== undefined) return unplaced;
    sweep.invoke(operation, effects[n] as Effect);
  }
  return sweep.advanceTo(Infinity);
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

  /** Places the operations that returned before the time, and returns the first that it cannot. */
  advanceTo(ms: number): RegisterOperation | undefined {
    for (let first = this.#pending[0]; first && deadlineOf(first.operation) < ms; first = this.#pending[0]) {
      const { guesses } = this.#approximation;
      if (guesses !== "all" && !this.#supply.isEmpty()) this.#approximation.isExact = false;
      let next = this.#complete(first.bit, guesses);
      if (next.length === 0 && guesses === "none") next = this.#complete(first.bit, "shortest");
      if (next.length === 0 && guesses !== "all") next = this.#complete(first.bit, "all");
      this.#configurations = next;
      if (this.#configurations.length === 0) return first.operation;
      this.#pending.shift();
      this.#bitsInUse &= ~first.bit;
      this.#settle();
    }
    return undefined;
  }

  invoke(operation: RegisterOperation, effect: Effect): void {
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
  #complete(bit: bigint, guesses: Guesses): Configuration[] {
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
    for (const configuration of queue) {
      // It may have been dominated since it was queued.
      if (!visited.has(configuration)) continue;
      const tried = this.#tryPending(configuration, visit);
      if (guesses !== "none") this.#tryUnknown(configuration, tried, guesses, visit);
    }
    return next.list();
  }

  /** Returns the effects that it tried. */
  #tryPending(configuration: Configuration, visit: Visit): Effect[] {
    const { state, may, used } = configuration;
    const tried: Effect[] = [];
    for (const { effect, bit } of this.#pending) {
      if (!canChange(effect, state) || (may & bit) === 0n || tried.includes(effect)) continue;
      tried.push(effect);
      visit(this.#place(configuration, effect, bit, used));
    }
    return tried;
  }

  #tryUnknown(configuration: Configuration, tried: readonly Effect[], guesses: Guesses, visit: Visit): void {
    const { state, must, used } = configuration;
    const waiting = this.#pending.filter(({ effect, bit }) => effect.kind !== "write" && (must & bit) !== 0n);
    const wanted = waiting.filter(({ effect }) => effect.kind !== "mismatch").map(({ effect }) => effect.from);
    const isLeft = ({ id }: Effect): boolean => used.filter((it) => it === id).length < this.#supply.count(id);
    const effects =
      guesses === "shortest"
        ? wanted.map((to) => (to === state ? undefined : this.#supply.firstStep(state, to, isLeft)))
        : this.#supply.leadingTo(wanted.length < waiting.length ? undefined : wanted);
    this.#budget.spend(this.#pending.length + effects.length);
    for (const effect of effects) {
      if (effect === undefined || !canChange(effect, state) || tried.includes(effect) || !isLeft(effect)) continue;
      const { id } = effect;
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
