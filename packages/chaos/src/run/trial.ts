// What a search and the run of one of its trials tell each other.
import type { Expectation } from "../schema/result.ts";

export interface Alarm {
  readonly expectation: Expectation;
  readonly text: string;
  /**
   * - `certain`: the history violates its model, whatever operations follow.
   * - `limit`: a probe has exceeded a limit, or a check has failed.
   * - `missing`, `unavailable`: the faults have ended, but values or writes are not back yet.
   */
  readonly kind: "certain" | "limit" | "missing" | "unavailable";
  /** How far the plan's schedule had come. */
  readonly positionMs: number;
  /** How long after the start of the latest step the violation began. */
  readonly onsetMs: number;
}

/** What a search learns of a trial in progress. */
export interface TrialObserver {
  readonly pace: Pace;
  /** The test has begun. */
  onBegin(): void;
  /** The clients have finished, and only checking and cleanup remain. */
  onEnd(): void;
  /** Called for as long as the alarm lasts. With `true`, the run skips the faults that `endingAt` drops. */
  onAlarm(alarm: Alarm): boolean;
  /** A read has returned a value that no workload of this run wrote. */
  onForeignData(): void;
  /** By expectation ID, the longest that the service has needed to recover. All trials read and update it. */
  readonly recoveryMs: Map<string, number>;
}

/** How often a run polls the regions and the logs for its report, and writes to Steppe's own state. */
export interface Pace {
  readonly regionPollMs: number;
  /** Undefined: neither the logs nor the tasks are watched. */
  readonly logPollMs: number | undefined;
  /** Between the test writes to Steppe's own state. */
  readonly writePauseMs: number;
  /** Whether the test writes speed up around each fault. */
  readonly surgesWrites?: boolean;
}

/** A trial watches less than a single run, to leave the processors to the other trials. */
export const PACES = {
  run: { regionPollMs: 500, logPollMs: 250, writePauseMs: 1_000, surgesWrites: true },
  /** A trial whose report is likely to be read. */
  reported: { regionPollMs: 2_000, logPollMs: 250, writePauseMs: 2_000 },
  exploring: { regionPollMs: 5_000, logPollMs: 2_000, writePauseMs: 2_000 },
  unreported: { regionPollMs: 60_000, logPollMs: undefined, writePauseMs: 2_000 },
} as const satisfies Record<string, Pace>;
