// Caches status reports, so that allocations that report the same state at the same time share one object.
import type { AllocationUpdate } from "@steppe/proto";
import { type Standing, updateOf } from "./behaviour.ts";

/** The resolution of report timestamps. All reports within one such window carry the time at which it began. */
const MOMENT_NS = 10e6;

export class Sayings {
  #momentNs = 0;
  readonly #made: Map<string, AllocationUpdate> = new Map();

  /** Without `startedNs`, the tasks start now. */
  of(standing: Standing, nowNs: number, startedNs?: number): AllocationUpdate {
    const key = startedNs === undefined ? standing.key : `${startedNs}${standing.key}`;
    if (nowNs - this.#momentNs >= MOMENT_NS || nowNs < this.#momentNs) {
      this.#momentNs = nowNs;
      this.#made.clear();
    }
    const known = this.#made.get(key);
    if (known !== undefined) return known;
    const made = updateOf(standing, startedNs ?? this.#momentNs, this.#momentNs);
    this.#made.set(key, made);
    return made;
  }
}
