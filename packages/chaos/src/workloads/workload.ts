// A workload acts as a client of the system under test, and emits what it did into the run's history.
import type { Operation } from "@steppe/checkers";
import type { ChaosTarget } from "../target/target.ts";

export interface WorkloadContext {
  readonly target: ChaosTarget;
  readonly regions: readonly string[];
  /** Aborts when the run is interrupted, has failed or is over. */
  readonly signal: AbortSignal;
  /** The run's one history, to which every workload appends its finished operations. */
  readonly history: Operation[];
  /** The history's clock: whole milliseconds since the test began. */
  now(): number;
  /** Prints a line of progress. */
  log(text: string): void;
}

export interface Workload {
  start(): void;
  /** Resolves once its operations in progress have been emitted. */
  stop(): Promise<void>;
}
