// Logs and exports the spans of allocations and tasks as they end.

import { allocationSpans, type Clock, parseTraceparent, type Tracer } from "@steppe/model";
import type { AllocationUpdate } from "@steppe/proto";
import type { AllocRunner } from "../alloc/runner.ts";
import { inRegionTime, type OffsetClock, regionNs } from "../region-time.ts";

export class StartSpans {
  readonly #tracer: Tracer;
  readonly #clock: OffsetClock;
  /** What ended earlier was reported before this agent's restart. */
  readonly #sinceNs: number;
  /** The IDs of the spans that are reported, or "all". */
  readonly #reported: WeakMap<AllocRunner, Set<string> | "all"> = new WeakMap();

  constructor(tracer: Tracer, clock: Clock) {
    this.#tracer = tracer;
    this.#clock = clock;
    this.#sinceNs = clock.wallNs();
  }

  observe(runner: AllocRunner, update: AllocationUpdate): void {
    const reported = this.#reported.get(runner) ?? new Set();
    if (reported === "all") return;
    const { assigned, group } = runner;
    const parent = parseTraceparent(assigned.Traceparent);
    if (parent === undefined) return;
    const { ClientStatus, TaskStates } = inRegionTime(update, this.#clock);
    const nowNs = regionNs(this.#clock);
    const sinceNs = this.#sinceNs + (this.#clock.regionOffsetNs ?? 0);
    const allocation = {
      ...assigned,
      ClientStatus,
      TaskStates,
      CreateTime: assigned.CreateTime ?? 0,
      ModifyTime: nowNs,
    };
    const { region, process: node } = this.#tracer;
    const spans = allocationSpans(allocation, { parent, group, region, node }, nowNs);
    const ended = spans.filter(({ Waiting }) => Waiting === "");
    for (const span of ended.reverse()) {
      if (!reported.has(span.ID) && span.StartTime + span.Duration >= sinceNs) this.#tracer.report(span);
      reported.add(span.ID);
    }
    this.#reported.set(runner, ended.length === spans.length ? "all" : reported);
  }
}
