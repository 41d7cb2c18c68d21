import type { FreeShares } from "../room.ts";
import type { NodeAffinity } from "./affinity.ts";
import type { AntiAffinity } from "./anti-affinity.ts";
import type { BinPack } from "./bin-pack.ts";
import type { DeviceAffinity } from "./devices.ts";
import type { ReschedulePenalty } from "./reschedule-penalty.ts";

/**
 * Combines a group's scorers, except the spread, which the ranking applies to whole classes of nodes. Each scorer has
 * its own field, so that `measure` calls it directly.
 */
export class GroupScore {
  readonly packing: BinPack;
  readonly antiAffinity: AntiAffinity;
  readonly penalty: ReschedulePenalty;
  readonly affinity: NodeAffinity | undefined;
  readonly devices: DeviceAffinity | undefined;
  /** The result of the last `measure`: the sum and the number of the scores that applied. */
  sum = 0;
  count = 0;

  constructor(
    packing: BinPack,
    antiAffinity: AntiAffinity,
    penalty: ReschedulePenalty,
    affinity: NodeAffinity | undefined,
    devices: DeviceAffinity | undefined = undefined,
  ) {
    this.packing = packing;
    this.antiAffinity = antiAffinity;
    this.penalty = penalty;
    this.affinity = affinity;
    this.devices = devices;
  }

  measure(slot: number): void {
    this.sum = this.packing.score(slot);
    this.count = 1;
    this.#append(this.antiAffinity.score(slot));
    this.#append(this.penalty.score(slot));
    if (this.affinity !== undefined) this.#append(this.affinity.score(slot));
    if (this.devices !== undefined) this.#append(this.devices.score(slot));
  }

  /** Batch form of `measure` for the first `length` slots, one scorer at a time. Fills `sums` and `counts`. */
  measureAll(slots: Int32Array, length: number, free: FreeShares, sums: Float64Array, counts: Uint8Array): void {
    this.packing.scoreAll(free, length, sums);
    counts.fill(1, 0, length);
    for (const scorer of [this.antiAffinity, this.penalty, this.affinity, this.devices]) {
      if (scorer === undefined || scorer.isSilent) continue;
      for (let i = 0; i < length; i++) {
        const score = scorer.score(slots[i] as number);
        if (Number.isNaN(score)) continue;
        sums[i] = (sums[i] as number) + score;
        counts[i] = (counts[i] as number) + 1;
      }
    }
  }

  /** The node's scores by scorer name, for the metrics. A scorer that does not apply shows 0. */
  named(slot: number): Record<string, number> {
    const shown = (score: number | undefined) => (score === undefined || Number.isNaN(score) ? 0 : score);
    return {
      binpack: this.packing.score(slot),
      [this.antiAffinity.name]: shown(this.antiAffinity.score(slot)),
      "node-affinity": shown(this.affinity?.score(slot)),
      [this.penalty.name]: shown(this.penalty.score(slot)),
      ...(this.devices !== undefined && { [this.devices.name]: shown(this.devices.score(slot)) }),
    };
  }

  #append(score: number): void {
    if (Number.isNaN(score)) return;
    this.sum += score;
    this.count += 1;
  }
}
