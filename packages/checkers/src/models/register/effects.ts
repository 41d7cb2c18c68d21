// Operations reduced to what the search needs. Those with the same effect are interchangeable once they have started.
import { isMismatch, type RegisterOperation, type State, seenBy, writtenBy } from "./operation.ts";

/** States are numbers. */
export interface Effect {
  readonly id: number;
  readonly kind: "read" | "mismatch" | "write" | "swap";
  /** The state that it needs, or that a mismatch rules out. */
  readonly from: number;
  /** The state that a write or a swap leaves. */
  readonly to: number;
}

export const INITIAL = 0;
/** All values that no operation looks for are the same state. */
const UNSEEN = 1;

/** One for each operation. Equal effects are the same object. */
export function effectsOf(operations: readonly RegisterOperation[]): Effect[] {
  const states = new Map<State | undefined, number>([
    [null, INITIAL],
    [undefined, UNSEEN],
  ]);
  for (const operation of operations) states.set(seenBy(operation), states.get(seenBy(operation)) ?? states.size);
  const effects = new Map<string, Effect>();
  return operations.map((operation) => {
    const { op } = operation.call;
    const kind = op !== "cas" ? op : isMismatch(operation) ? "mismatch" : "swap";
    const from = states.get(seenBy(operation)) ?? UNSEEN;
    const to = states.get(writtenBy(operation)) ?? UNSEEN;
    const key = `${kind} ${from} ${to}`;
    if (!effects.has(key)) effects.set(key, { id: effects.size, kind, from, to });
    return effects.get(key) as Effect;
  });
}

/** The unknown writes and swaps that have started, and that not every configuration has used up. */
export class Supply {
  readonly #counts = new Map<number, number>();
  readonly #byTarget = new Map<number, Set<Effect>>();

  add(effect: Effect): void {
    this.#counts.set(effect.id, this.count(effect.id) + 1);
    this.#byTarget.set(effect.to, (this.#byTarget.get(effect.to) ?? new Set<Effect>()).add(effect));
  }

  take(id: number): void {
    this.#counts.set(id, this.count(id) - 1);
  }

  isEmpty(): boolean {
    return this.#byTarget.size === 0;
  }

  count(id: number): number {
    return this.#counts.get(id) ?? 0;
  }

  /** The first step of a shortest way from one state to another. A swap is preferred, since a write has more uses. */
  firstStep(from: number, to: number, isLeft: (effect: Effect) => boolean): Effect | undefined {
    const states = new Set([to]);
    for (const state of states) {
      let write: Effect | undefined;
      const effects = this.#byTarget.get(state) ?? [];
      for (const effect of effects) {
        if (!canChange(effect, from) || !isLeft(effect)) continue;
        if (effect.kind === "swap") return effect;
        write = effect;
      }
      if (write !== undefined) return write;
      for (const effect of effects) if (isLeft(effect)) states.add(effect.from);
    }
    return undefined;
  }

  /** Those that lead to one of the states, directly or through further swaps. Without states, all. */
  leadingTo(states: Iterable<number> = this.#byTarget.keys()): Effect[] {
    const wanted = new Set(states);
    const effects: Effect[] = [];
    for (const state of wanted) {
      const all = this.#byTarget.get(state);
      for (const effect of all ?? []) {
        if (this.count(effect.id) === 0) all?.delete(effect);
        else effects.push(effect);
        if (effect.kind === "swap") wanted.add(effect.from);
      }
      if (all?.size === 0) this.#byTarget.delete(state);
    }
    return effects;
  }
}

export function canChange({ kind, from }: Effect, state: number): boolean {
  return kind === "write" || (kind === "swap" && from === state);
}
