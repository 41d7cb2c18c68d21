import type { AllocationView } from "@steppe/state";
import type { GroupScore } from "../rank/group-score.ts";
import type { Ranking } from "../rank/ranking.ts";
import type { Evictions } from "./evictions.ts";
import type { NodeFit } from "./node-fit.ts";
import { preemptionScore } from "./preemption-score.ts";

/** A placement that fits only after its victims are evicted. */
export interface Preemption {
  readonly slot: number;
  readonly score: number;
  readonly victims: readonly AllocationView[];
}

/**
 * Finds the best node to preempt on. Each node where preemption helps is scored once, as if its victims were evicted.
 * The best node is rescored before it is chosen, because its victims depend on the plan's evictions on other nodes.
 */
export class Preemptor {
  readonly #nodeFit: NodeFit;
  readonly #score: GroupScore;
  readonly #evictions: Evictions;
  readonly #ranking: Ranking;

  constructor(nodeFit: NodeFit, score: GroupScore, evictions: Evictions, ranking: Ranking) {
    this.#nodeFit = nodeFit;
    this.#score = score;
    this.#evictions = evictions;
    this.#ranking = ranking;
  }

  consider(slot: number): void {
    const victims = this.#evictions.victims(slot, this.#nodeFit);
    if (victims === undefined || victims.length === 0) this.#ranking.remove(slot);
    else this.#rank(slot, victims);
  }

  /** The best node among those that `allows` accepts, with its victims. The caller evicts them. */
  best(allows: (slot: number) => boolean): Preemption | undefined {
    for (;;) {
      const slot = this.#ranking.best;
      if (slot === -1) return undefined;
      const victims = allows(slot) ? this.#evictions.victims(slot, this.#nodeFit) : undefined;
      if (victims === undefined || victims.length === 0) {
        this.#ranking.remove(slot);
        continue;
      }
      const before = this.#ranking.scoreOf(slot);
      this.#rank(slot, victims);
      const score = this.#ranking.scoreOf(slot);
      if (score >= before || this.#ranking.best === slot) return { slot, score, victims };
    }
  }

  #rank(slot: number, victims: readonly AllocationView[]): void {
    for (const victim of victims) this.#nodeFit.free(slot, victim);
    this.#score.measure(slot);
    for (const victim of victims) this.#nodeFit.restore(slot, victim);
    this.#ranking.set(slot, this.#score.sum + preemptionScore(victims), this.#score.count + 1);
  }
}
