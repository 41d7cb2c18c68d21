import type { JobSpec } from "@steppe/cluster";
import type { Plan } from "../scenario/plan.ts";
import type { Inventory } from "../target/inventory.ts";
import type { ClientContext } from "../workloads/context.ts";
import type { Prober } from "../workloads/prober.ts";
import type { WorkloadRunner } from "../workloads/workload-runner.ts";

/** What the components of one run share. */
export interface RunContext extends ClientContext {
  readonly plan: Plan;
  readonly probers: readonly Prober[];
  readonly workloads: readonly WorkloadRunner[];
  readonly inventory: Inventory;
  readonly pace: Pace;
  /** Adds a sentence to the result's notes. */
  note(text: string): void;
}

/** How often a run looks at what only its report shows, and at Steppe itself. */
export interface Pace {
  readonly regionPollMs: number;
  /** Undefined: neither the logs nor the tasks are watched. */
  readonly logPollMs: number | undefined;
  /** Between the test writes to Steppe's own state. Default: that of a fault command. */
  readonly writePauseMs?: number;
}

/** At the pace of a single run, watching would take half of a trial's processor time. */
export const PACES = {
  run: { regionPollMs: 500, logPollMs: 250 },
  /** A trial whose report is likely to be read. */
  reported: { regionPollMs: 2_000, logPollMs: 250, writePauseMs: 2_000 },
  exploring: { regionPollMs: 5_000, logPollMs: 2_000, writePauseMs: 2_000 },
  unreported: { regionPollMs: 60_000, logPollMs: undefined, writePauseMs: 2_000 },
} as const satisfies Record<string, Pace>;

/** Why a job, probe or workload is not up. */
export interface Problem {
  /** If it persists, a `minor` one is accepted, a `pending` one is waited for, and a `fatal` one ends the run. */
  readonly severity: "minor" | "pending" | "fatal";
  readonly text: string;
  readonly job?: JobSpec;
  readonly region?: string;
}
