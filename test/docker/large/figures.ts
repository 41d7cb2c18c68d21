// What the history of a scenario shows: violations, and how each region's clients were affected.
import {
  checkExactlyOnce,
  checkLinearizable,
  findOutages,
  gapsBetween,
  jobRegister,
  latencies,
  longestGap,
  type Outcome,
  percentile,
  type Violation,
} from "@steppe/checkers";
import { type History, jobOperations, select } from "./load.ts";

/** When and where the fault was, on the clock of the history. */
export interface FaultPeriod {
  readonly region: string;
  readonly start: number;
  readonly healed: number;
  /** The end of the scenario. */
  readonly end: number;
}

export type RegionFigures = ReturnType<typeof regionFigures>;

const WRITES = ["register", "cas", "dispatch"] as const;

/** `effects` are the values of the dispatched jobs that exist. */
export function checkHistory(history: History, effects: readonly string[]): Violation[] {
  return [
    ...checkExactlyOnce(select(history, "dispatch"), effects),
    ...checkLinearizable(jobOperations(history), jobRegister),
  ];
}

export function countWrites(history: History): Record<Outcome, number> {
  const counts = { ok: 0, failed: 0, unknown: 0 };
  for (const { outcome } of select(history, ...WRITES)) counts[outcome] += 1;
  return counts;
}

export function regionFigures(history: History, region: string, fault: FaultPeriod) {
  const own = history.filter((it) => it.region === region);
  const writes = select(own, ...WRITES);
  const local = select(own, ...WRITES, "read");
  const beforeFault = local.filter(({ end }) => end < fault.start);
  const firstAcknowledgement = gapsBetween(writes, -Infinity, fault.start)[0]?.endMs ?? fault.start;
  const counts = select(own, "count-tasks").filter(({ outcome, end }) => outcome !== "unknown" && end > fault.start);
  const forwards = select(own, "forward").filter(
    ({ key, start }) => key === fault.region && start >= fault.start && start < fault.healed,
  );
  return {
    region,
    isFaulted: region === fault.region,
    /** The longest time without an acknowledged write, from the fault to the end. */
    longestGapMs: longestGap(writes, fault.start, fault.end),
    /** The longest such gap before the fault, which shows how much is due to a busy machine. */
    longestGapBeforeMs: longestGap(writes, firstAcknowledgement, fault.start),
    /** The longest time without a completed evaluation. */
    longestSchedulingGapMs: longestGap(select(own, "schedule"), fault.start, fault.end),
    /** The time from the fault until the last outage of tasks ended; 0 if no task stopped. */
    tasksRecoveredMs: (findOutages(counts, Infinity).at(-1)?.endMs ?? fault.start) - fault.start,
    p99BeforeMs: percentile(latencies(beforeFault), 0.99) ?? 0,
    p99DuringMs: percentile(latencies(local, fault.start, fault.healed), 0.99) ?? 0,
    /** The slowest request forwarded to the faulted region during the fault, whatever its outcome. */
    slowestForwardMs: Math.max(0, ...forwards.map(({ start, end }) => end - start)),
    forwardErrors: [...new Set(forwards.flatMap(({ error }) => error?.slice(0, 80) ?? []))],
  };
}
