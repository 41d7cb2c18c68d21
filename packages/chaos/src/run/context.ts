import type { Plan } from "../scenario/plan.ts";
import type { WorkloadContext } from "../workloads/workload.ts";

/** What the components of one run share. */
export interface RunContext extends WorkloadContext {
  readonly plan: Plan;
  /** Adds a sentence to the result's notes. */
  note(text: string): void;
}
