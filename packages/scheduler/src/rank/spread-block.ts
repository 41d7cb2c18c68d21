import type { Spread } from "@steppe/proto";
import type { JobUse } from "./job-use.ts";
import { NO_VALUE, type SpreadValues } from "./spread-values.ts";

/** Whether a placement changed the boost of its own attribute value only, or the boosts of all values. */
export type Affected = "value" | "all";

/** One spread block. It gives each value of its attribute a boost: the score for placing one more allocation there. */
export interface SpreadBlock {
  readonly values: SpreadValues;
  /** Job-wide allocation counts, if the block takes the job's other groups into account. */
  readonly jobUse?: JobUse | undefined;
  /** The score of an attribute value, normally from -1 to 1. */
  boost(value: number): number;
  add(value: number): Affected;
  remove(value: number): Affected;
}

/** `share` is the block's fraction of the total spread weight. `slots` are the group's feasible nodes. */
export function createSpreadBlock(
  spread: Spread,
  values: SpreadValues,
  count: number,
  share: number,
  slots: Int32Array,
  jobUse?: JobUse,
): SpreadBlock {
  if (spread.SpreadTarget.length === 0) return new EvenSpread(values, jobUse);
  return new TargetedSpread(spread, values, count, share, slots);
}

/** The wildcard target, which covers every value that has no explicit target. */
const ANY = "*";

/**
 * A spread with target percentages. The values without a target ("others") share the remaining percentage as evenly as
 * possible. The least used of them get the boost of that combined share; each of the rest is scored as if the share
 * also held its lead over the least used.
 */
class TargetedSpread implements SpreadBlock {
  readonly values: SpreadValues;
  readonly #share: number;
  /** Allocations wanted, by value. */
  readonly #desired: Map<number, number> = new Map();
  readonly #desiredOfOthers: number | undefined;
  readonly #unwanted: boolean;
  readonly #used: Map<number, number> = new Map();
  readonly #slots: Int32Array;
  /** The feasible nodes' attribute values that have no target. Computed lazily. */
  #others: readonly number[] | undefined;
  #usedByOthers = 0;
  #leastOfOthers = 0;
  /** The lowest boost so far, at most -1. A value with a target of 0% gets this boost. */
  #lowest = -1;

  constructor(
    { SpreadTarget: targets }: Spread,
    values: SpreadValues,
    count: number,
    share: number,
    slots: Int32Array,
  ) {
    this.values = values;
    this.#share = share;
    this.#slots = slots;
    // Subtract whole percentages: with fractions, a rounding error could be mistaken for a remaining share.
    let left = 100;
    let others: number | undefined;
    for (const { Value, Percent } of targets) {
      const desired = (Percent / 100) * count;
      left -= Percent;
      if (Value === ANY) others = desired;
      else this.#desired.set(values.number(Value), desired);
    }
    this.#desiredOfOthers = others ?? (left > 0 ? (left / 100) * count : undefined);
    this.#unwanted = targets.some(({ Percent }) => Percent === 0);
  }

  boost(value: number): number {
    const desired = this.#desired.get(value) ?? (value === NO_VALUE ? undefined : this.#desiredOfOthers);
    if (desired === undefined) return -1;
    if (desired === 0) return this.#lowest;
    const own = this.#used.get(value) ?? 0;
    const used = this.#isOther(value) ? this.#usedByOthers + Math.max(0, own - this.#leastOfOthers) : own;
    // Avoid 0, which is left out of the mean: the allocation that completes a target would then go elsewhere.
    return ((desired - used - 1) / desired) * this.#share || Number.MIN_VALUE;
  }

  add(value: number): Affected {
    const affected = this.#count(value, 1);
    const boost = this.boost(value);
    if (boost >= this.#lowest) return affected;
    this.#lowest = boost;
    return this.#unwanted ? "all" : affected;
  }

  remove(value: number): Affected {
    return this.#count(value, -1);
  }

  #isOther(value: number): boolean {
    return value !== NO_VALUE && !this.#desired.has(value);
  }

  #count(value: number, by: 1 | -1): Affected {
    this.#used.set(value, (this.#used.get(value) ?? 0) + by);
    if (!this.#isOther(value) || this.#desiredOfOthers === undefined) return "value";
    this.#others ??= [...new Set(Array.from(this.#slots, (slot) => this.values.of(slot)))].filter((it) =>
      this.#isOther(it),
    );
    this.#usedByOthers += by;
    this.#leastOfOthers = this.#others.reduce((least, it) => Math.min(least, this.#used.get(it) ?? 0), Infinity);
    return "all";
  }
}

/**
 * A spread without targets, which aims for the same number of allocations on every value. A boost depends on the
 * minimum and maximum count among the values in use. In an even spread these bounds move twice per round over the
 * values, so the average placement changes only a few boosts. Ties go to the value that the job's other groups use
 * least.
 */
class EvenSpread implements SpreadBlock {
  readonly values: SpreadValues;
  readonly #used: Map<number, number> = new Map();
  /** A histogram: entry `n`, from 1, is the number of values that have `n` allocations. */
  readonly #alike: number[] = [];
  #fewest = 0;
  #most = 0;
  readonly jobUse: JobUse | undefined;

  constructor(values: SpreadValues, jobUse: JobUse | undefined) {
    this.values = values;
    this.jobUse = jobUse;
  }

  boost(value: number): number {
    if (value === NO_VALUE) return -1;
    const used = this.#used.get(value) ?? 0;
    return this.#boostOf(used) - this.#crowding(value, used);
  }

  /** Tie-break penalty for other groups' allocations: less than half the effect of one allocation of this group. */
  #crowding(value: number, used: number): number {
    if (this.jobUse === undefined) return 0;
    const others = Math.max(0, this.jobUse.of(value) - used);
    return others / (others + 1) / (this.#most === 0 ? 1 : 2 * this.#fewest);
  }

  #boostOf(used: number): number {
    if (this.#most === 0) return 0;
    if (used !== this.#fewest) return (this.#fewest - used) / this.#fewest;
    return this.#fewest === this.#most ? -1 : (this.#most - this.#fewest) / this.#fewest;
  }

  add(value: number): Affected {
    return this.#change(value, 1);
  }

  remove(value: number): Affected {
    return this.#change(value, -1);
  }

  #change(value: number, by: 1 | -1): Affected {
    if (value === NO_VALUE) return "value";
    const before = this.#used.get(value) ?? 0;
    const after = before + by;
    this.#used.set(value, after);
    if (before > 0) this.#alike[before] = (this.#alike[before] ?? 0) - 1;
    if (after > 0) this.#alike[after] = (this.#alike[after] ?? 0) + 1;
    return this.#bound(before, after) ? "all" : "value";
  }

  /** Updates `#fewest` and `#most` after a value's count has changed. Returns whether either bound moved. */
  #bound(before: number, after: number): boolean {
    const { fewest, most } = { fewest: this.#fewest, most: this.#most };
    this.#most = Math.max(this.#most, after);
    while (this.#most > 0 && !this.#isUsed(this.#most)) this.#most -= 1;
    if (after > 0 && (after < this.#fewest || this.#fewest === 0)) this.#fewest = after;
    if (before === this.#fewest) while (this.#fewest < this.#most && !this.#isUsed(this.#fewest)) this.#fewest += 1;
    if (this.#most === 0) this.#fewest = 0;
    return fewest !== this.#fewest || most !== this.#most;
  }

  #isUsed(count: number): boolean {
    return (this.#alike[count] ?? 0) > 0;
  }
}
