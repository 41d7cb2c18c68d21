// What many nodes say at one moment, made once for all that say the same.
import type { AllocationUpdate } from "@steppe/proto";
import { type Standing, updateOf } from "./behaviour.ts";

/** How coarse the moments are: what is told within one is told as of its beginning. */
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
