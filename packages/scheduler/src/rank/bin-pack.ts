import type { Ask } from "@steppe/state";
import type { FreeShares, Room } from "../room.ts";
import type { Scorer } from "./scorer.ts";

/** The highest raw score, of a full node: 20 - 10^0 - 10^0. */
const HIGHEST = 18;

/**
 * Scores 1 for a full node and 0 for an empty node. The arguments are the fractions that stay free after the placement.
 * `Math.exp(x * LN10)` takes about a fifth less time than `10 ** x` (measured: 20 ns against 25 ns).
 */
export function binPackScore(freeCpu: number, freeMemory: number): number {
  const raw = 20 - Math.exp(freeCpu * Math.LN10) - Math.exp(freeMemory * Math.LN10);
  return Math.min(Math.max(raw, 0), HIGHEST) / HIGHEST;
}

/** The reverse of `binPackScore`: 1 for an empty node, 0 for a full node. */
function spreadOutScore(freeCpu: number, freeMemory: number): number {
  const raw = Math.exp(freeCpu * Math.LN10) + Math.exp(freeMemory * Math.LN10) - 2;
  return Math.min(Math.max(raw, 0), HIGHEST) / HIGHEST;
}

/** "binpack" prefers the fullest node, and "spread" prefers the emptiest. */
export type Algorithm = "binpack" | "spread";

/** Scores a node by its CPU and memory utilisation. Metrics call this score "binpack" under both algorithms. */
export class BinPack implements Scorer {
  readonly name = "binpack";
  readonly isSilent = false;
  readonly #room: Room;
  readonly #ask: Ask;
  readonly #formula: (freeCpu: number, freeMemory: number) => number;
  /** Caches the last result: adjacent nodes are often identical, and the two exponentials dominate the cost. */
  #freeCpu = Number.NaN;
  #freeMemory = Number.NaN;
  #score = 0;

  constructor(room: Room, ask: Ask, algorithm: Algorithm = "binpack") {
    this.#room = room;
    this.#ask = ask;
    this.#formula = algorithm === "spread" ? spreadOutScore : binPackScore;
  }

  score(slot: number): number {
    return this.#scoreOf(this.#room.freeCpu(slot, this.#ask), this.#room.freeMemory(slot, this.#ask));
  }

  /** Batch form of `score`, for nodes whose free fractions are already computed. */
  scoreAll({ cpu, memory }: FreeShares, length: number, into: Float64Array): void {
    for (let i = 0; i < length; i++) into[i] = this.#scoreOf(cpu[i] as number, memory[i] as number);
  }

  #scoreOf(freeCpu: number, freeMemory: number): number {
    if (freeCpu !== this.#freeCpu || freeMemory !== this.#freeMemory) {
      this.#freeCpu = freeCpu;
      this.#freeMemory = freeMemory;
      this.#score = this.#formula(freeCpu, freeMemory);
    }
    return this.#score;
  }
}
