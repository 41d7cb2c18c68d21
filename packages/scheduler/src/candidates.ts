import { own, setOwn } from "@steppe/model";
import { AllocMetric } from "@steppe/proto";
import type { Ask, NodeColumns } from "@steppe/state";
import type { Claimant } from "./claims/claimant.ts";
import type { DistinctRules } from "./feasible/distinct.ts";
import type { Sifted } from "./feasible/sifted.ts";
import { FILTERED, type Verdicts } from "./feasible/verdicts.ts";
import { DIMENSIONS, type Room } from "./room.ts";

/**
 * The feasible nodes for a task group, regardless of what runs on them, and the metrics of the filtered nodes. A slot
 * is a node's index in `NodeColumns`.
 */
export class Candidates {
  /** Slots of the feasible nodes that accept placements, in ascending order. `restrict` narrows the list. */
  slots: Int32Array;
  readonly #nodes: NodeColumns;
  readonly #verdicts: Verdicts;
  readonly #pool: string;
  readonly #sifted: Sifted;
  /** Number of slots that `restrict` has removed. */
  #leftOut = 0;

  constructor(nodes: NodeColumns, verdicts: Verdicts, pool: string) {
    this.#nodes = nodes;
    this.#verdicts = verdicts;
    this.#pool = pool;
    this.#sifted = verdicts.sift(nodes);
    this.slots = this.#sifted.slots;
  }

  /** Metrics for the next placement, counting the candidates that a rule now forbids or that lack a resource. */
  metric(ask: Ask, room: Room, rules: DistinctRules, claimant: Claimant): AllocMetric {
    const metric = this.overview();
    for (const slot of this.slots) {
      const rule = rules.isEmpty ? undefined : rules.forbidding(slot);
      const lacking = rule === undefined ? (claimant.lacking(slot) ?? DIMENSIONS[room.lacking(slot, ask)]) : undefined;
      if (rule !== undefined) this.#countFiltered(metric, slot, rule.reason);
      else if (lacking !== undefined) this.#countExhausted(metric, slot, lacking);
    }
    return metric;
  }

  /** Metrics of the feasibility checks alone. They equal `metric` when the allocation fits on every candidate. */
  overview(): AllocMetric {
    const { evaluated, inPool, available, filtered, classFiltered } = this.#sifted;
    return AllocMetric.create({
      NodesEvaluated: evaluated - this.#leftOut,
      NodesFiltered: evaluated - this.#leftOut - this.slots.length,
      NodesInPool: inPool,
      NodePool: this.#pool,
      NodesAvailable: named(available, this.#verdicts.datacenters.texts),
      ClassFiltered: named(classFiltered, this.#verdicts.nodeClasses.texts),
      ConstraintFiltered: named(filtered.subarray(FILTERED), this.#verdicts.reasons),
    });
  }

  /** Narrows the candidates to `slots`. The other feasible nodes no longer count as evaluated in the metrics. */
  restrict(slots: Int32Array): void {
    this.#leftOut += this.slots.length - slots.length;
    this.slots = slots;
  }

  #countFiltered(metric: AllocMetric, slot: number, reason: string): void {
    metric.NodesFiltered += 1;
    bump(metric.ConstraintFiltered, reason);
    this.#bumpClass(metric.ClassFiltered, slot);
  }

  #countExhausted(metric: AllocMetric, slot: number, dimension: string): void {
    metric.NodesExhausted += 1;
    bump(metric.DimensionExhausted, dimension);
    this.#bumpClass(metric.ClassExhausted, slot);
  }

  /** Increments the count of the node's class, if the node has a class. */
  #bumpClass(counts: Record<string, number>, slot: number): void {
    const name = this.#nodes.nodes[slot]?.NodeClass ?? "";
    if (name !== "") bump(counts, name);
  }
}

function bump(counts: Record<string, number>, key: string): void {
  setOwn(counts, key, (own(counts, key) ?? 0) + 1);
}

function named(counts: Int32Array, names: readonly string[]): Record<string, number> {
  const result: Record<string, number> = {};
  counts.forEach((count, i) => {
    const name = names[i] ?? "";
    if (count > 0 && name !== "") setOwn(result, name, (own(result, name) ?? 0) + count);
  });
  return result;
}
