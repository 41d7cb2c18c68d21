// Caches status reports, so that allocations that report the same state at the same time share one object.
import type { AllocationUpdate } from "@steppe/proto";
import { type Standing, updateOf } from "./behaviour.ts";

/** The resolution of report timestamps. All reports within one such window carry the time at which it began. */
const WINDOW_NS = 10e6;

export class ReportCache {
  #windowStartNs = 0;
  readonly #reports: Map<string, AllocationUpdate> = new Map();

  /** Without `startedNs`, the tasks start now. */
  of(standing: Standing, nowNs: number, startedNs?: number): AllocationUpdate {
    const key = startedNs === undefined ? standing.key : `${startedNs}${standing.key}`;
    if (nowNs - this.#windowStartNs >= WINDOW_NS || nowNs < this.#windowStartNs) {
      this.#windowStartNs = nowNs;
      this.#reports.clear();
    }
    const known = this.#reports.get(key);
    if (known !== undefined) return known;
    const made = updateOf(standing, startedNs ?? this.#windowStartNs, this.#windowStartNs);
    this.#reports.set(key, made);
    return made;
  }
}
