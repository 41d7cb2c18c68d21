// Places the spans of a trace on one time axis. Each has the time of its own machine's clock, so one can seem to start
// before its parent, or to outlast the call that forwarded it.
import type { Span } from "../../gen/bodies.ts";

export interface TraceStep {
  readonly span: Span;
  readonly children: TraceStep[];
  /** Nanoseconds since `origin`. */
  start: number;
  /** The nanoseconds that were added to the span's own time. */
  correction: number;
  /** The part of `correction` that is news: the step fits neither its parent's clock nor the first step's. */
  skew: number;
  /** It and its descendants only show that the scheduler looked at the job again. They are hidden unless asked for. */
  isRoutine: boolean;
}

export interface TraceSteps {
  /** The Unix time in nanoseconds at which the first step began. */
  readonly origin: number;
  /** Each precedes its descendants. */
  readonly steps: readonly TraceStep[];
  /** A sentence for each process whose steps were moved by a notable time. */
  readonly clockNotes: readonly string[];
}

/** The log's times and the clocks of one machine disagree by less. */
const SKEW_NOTED_NS = 100e6;
const ROUTINE_MAX_NS = 1e9;

/** `spans` are in the order of a waterfall. Nothing here recurses, because a caller can chain any number of writes. */
export function traceSteps(spans: readonly Span[]): TraceSteps {
  const origin = spans.reduce((min, it) => (it.Depth === 0 ? Math.min(min, Number(it.StartTime)) : min), Infinity);
  const path: TraceStep[] = [];
  const steps = spans.map((span) => {
    const start = Number(span.StartTime) - origin;
    const step: TraceStep = { span, children: [], start, correction: 0, skew: 0, isRoutine: false };
    path.splice(span.Depth);
    path.at(-1)?.children.push(step);
    path.push(step);
    return step;
  });
  for (const parent of steps) {
    for (const siblings of byProcess(parent.children)) align(siblings, parent);
  }
  markRoutine(steps);
  const skewed = new Set(steps.filter(({ skew }) => Math.abs(skew) >= SKEW_NOTED_NS).map(processOf));
  const clockNotes = [...skewed].map((it) => `The clock of ${it} disagrees with others, so its bars are moved.`);
  return { origin, steps, clockNotes };
}

/** A deployment has an evaluation for each change of health, and most of them place nothing. */
function markRoutine(steps: readonly TraceStep[]): void {
  const evaluations = steps.filter(({ span }) => span.Name === "evaluation").sort((a, b) => b.start - a.start);
  const firsts = new Set(new Map(evaluations.map((it) => [`${it.span.Region} ${it.span.JobID}`, it])).values());
  const later = new Set(evaluations.filter((it) => !firsts.has(it)));
  for (const step of steps.toReversed().filter((it) => later.has(it))) {
    // A plan that is rejected is only tried again.
    for (const pass of step.children.filter(({ span }) => span.Name === "schedule" || span.Name === "plan"))
      pass.isRoutine = pass.span.Waiting === "" && pass.span.Duration < ROUTINE_MAX_NS;
    step.isRoutine = step.span.Waiting === "" && step.span.Error === "" && step.children.every((it) => it.isRoutine);
  }
}

const processOf = ({ span }: TraceStep): string => span.Process || span.Region;

/** Node 20 lacks `Map.groupBy`. */
function byProcess(steps: readonly TraceStep[]): Iterable<TraceStep[]> {
  const groups = new Map(steps.map((it): [string, TraceStep[]] => [processOf(it), []]));
  for (const step of steps) groups.get(processOf(step))?.push(step);
  return groups.values();
}

/**
 * The steps that one process took for a parent share a clock. It is the parent's or the first step's, whichever puts them
 * earlier without breaking causality. If both break it, the steps move from the parent's clock as little as it demands.
 */
function align(steps: readonly TraceStep[], parent: TraceStep): void {
  const least = steps.reduce((max, it) => Math.max(max, parent.start - it.start), -Infinity);
  const most = steps.reduce((min, it) => Math.min(min, latestStartOf(it.span, parent) - it.start), Infinity);
  const allowed = (correction: number): number => Math.max(least, Math.min(most, correction));
  const fitting = [parent.correction, 0].filter((it) => allowed(it) === it);
  const assumed = fitting.length > 0 ? Math.min(...fitting) : parent.correction;
  for (const step of steps) {
    step.correction = allowed(assumed);
    step.skew = step.correction - assumed;
    step.start += step.correction;
  }
}

/** Most steps may follow their parent by any time. So may those of a call that timed out, and a plan that was rejected. */
function latestStartOf(span: Span, { span: parent, start }: TraceStep): number {
  if (parent.Waiting !== "") return Infinity;
  if (parent.Name === "forward" && parent.Error === "") return start + parent.Duration - span.Duration;
  return span.Name === "plan" && span.Error === "" ? start + parent.Duration : Infinity;
}
