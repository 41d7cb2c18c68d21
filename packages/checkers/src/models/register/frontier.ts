// The configurations that a search keeps: only those that no other one dominates.
import type { Budget } from "./budget.ts";

/** One way to explain the history so far. A mask has a bit for each acknowledged operation that is in progress. */
export interface Configuration {
  readonly state: number;
  /** The operations that have yet to be placed. */
  must: bigint;
  /** The writes and swaps that can still take effect. A write that can hide behind another may, but need not. */
  may: bigint;
  /** The effects of the unknown operations that it has used up, as a sorted multiset. */
  used: readonly number[];
}

/** Which unknown operations to try: none, one on a shortest way to each state that is needed, or all that can help. */
export type Guesses = "none" | "shortest" | "all";

/** How a search treats unknown operations. Anything but `merge` can only lose linearizations. */
export interface Approximation {
  /** Where these lead nowhere, the search tries more. */
  readonly guesses: Guesses;
  /** How many to keep of the configurations that differ only in which unknown operations they used. */
  readonly width: number;
  /** To `merge` the rest forgets some uses, which can only add linearizations. */
  readonly overflow: "drop" | "merge";
  /** Whether the search has so far left nothing out. */
  isExact: boolean;
}

/** The object, its two masks, its list, and its places in the frontier and the queue. */
const CONFIGURATION_BYTES = 200;

export class Frontier {
  readonly #byState = new Map<number, Configuration[]>();
  readonly #approximation: Approximation;
  readonly #budget: Budget;
  #bytes = 0;

  constructor(approximation: Approximation, budget: Budget) {
    this.#approximation = approximation;
    this.#budget = budget;
  }

  /** Returns what was added, if anything. */
  add(added: Configuration): Configuration | undefined {
    const peers = this.#byState.get(added.state) ?? [];
    this.#budget.spend(peers.length + 4);
    let rivals = 0;
    let rival: Configuration | undefined;
    for (const peer of peers) {
      if (peer.used.length > added.used.length || !isAsFree(peer, added)) continue;
      if (isSubset(peer.used, added.used)) return undefined;
      rivals++;
      rival = peer;
    }
    if (rival !== undefined && rivals >= this.#approximation.width) {
      this.#approximation.isExact = false;
      if (this.#approximation.overflow === "drop") return undefined;
      return this.add({ ...rival, used: intersect(rival.used, added.used) });
    }
    const kept = peers.filter((peer) => !(isSubset(added.used, peer.used) && isAsFree(added, peer)));
    kept.push(added);
    this.#byState.set(added.state, kept);
    this.#bytes += CONFIGURATION_BYTES + 8 * added.used.length;
    // A search has three at a time: the last, the next, and the one between.
    this.#budget.hold(3 * this.#bytes);
    return added;
  }

  has(configuration: Configuration): boolean {
    return this.#byState.get(configuration.state)?.includes(configuration) ?? false;
  }

  /** Those that used the least come first, so that they are the ones to be kept. */
  list(): Configuration[] {
    const all: Configuration[] = [];
    for (const peers of this.#byState.values()) for (const peer of peers) all.push(peer);
    return all.sort((a, b) => a.used.length - b.used.length);
  }
}

function isAsFree(a: Configuration, b: Configuration): boolean {
  return (a.must & b.must) === a.must && (a.may & b.may) === b.may;
}

function isSubset(a: readonly number[], b: readonly number[]): boolean {
  let found = 0;
  for (let n = 0; n < b.length && found < a.length; n++) if (b[n] === a[found]) found++;
  return found === a.length;
}

export function intersect(a: readonly number[], b: readonly number[]): readonly number[] {
  return a.length === 0 ? a : subtract(a, subtract(a, b));
}

export function subtract(a: readonly number[], b: readonly number[]): number[] {
  let n = 0;
  return a.filter((item) => {
    while ((b[n] ?? Infinity) < item) n++;
    if (b[n] !== item) return true;
    n++;
    return false;
  });
}
