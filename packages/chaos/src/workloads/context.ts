import type { Programs } from "../target/programs.ts";
import type { Services } from "../target/services.ts";
import type { ChaosTarget } from "../target/target.ts";

/** What probes and workloads need to act as clients of the system under test. */
export interface ClientContext {
  readonly target: ChaosTarget;
  readonly regions: readonly string[];
  readonly programs: Programs;
  readonly services: Services;
  /** Aborts when the run is interrupted or over. */
  readonly signal: AbortSignal;
  /** Whole milliseconds since the test began; 0 until then. */
  now(): number;
  /** The same in finer steps, which keep the order of operations that take less than a millisecond. */
  exactNow(): number;
  /** Prints a line of progress. */
  log(text: string): void;
}
