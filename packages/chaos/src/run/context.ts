import type { Plan } from "../scenario/plan.ts";
import type { Inventory } from "../target/inventory.ts";
import type { Prober } from "../workloads/prober.ts";
import type { WorkloadContext } from "../workloads/workload.ts";

/** What the components of one run share. */
export interface RunContext extends WorkloadContext {
  readonly plan: Plan;
  readonly probers: readonly Prober[];
  readonly inventory: Inventory;
  /** Adds a sentence to the result's notes. */
  note(text: string): void;
}
