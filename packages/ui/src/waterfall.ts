// Lays out the spans of a trace: places them on one time axis, and folds long runs of like steps.
import { type Span, type TraceStep, timeSpent, traceSteps } from "@steppe/api-client";

export interface Layout {
  readonly roots: readonly TraceStep[];
  /** Nanoseconds until the last step ended, or until now if one waits. */
  readonly length: number;
  readonly clockNotes: readonly string[];
  /** Nanoseconds by what they were spent on. They add up to `length`. */
  readonly spent: readonly (readonly [what: string, ns: number])[];
  /** How many steps are routine, and so left out. */
  readonly hidden: number;
}

/** Steps of one name and parent that are left out, with their descendants. */
export interface Fold {
  readonly key: string;
  readonly name: string;
  readonly depth: number;
  readonly count: number;
  readonly failed: number;
  readonly waiting: number;
}

/** How many steps of one name a parent shows at first. */
export const SHOWN = 10;

/** Routine steps are shown only on request, or if `current` is one of them. */
export function layOut(spans: readonly Span[], showsAll = false, current?: Span): Layout {
  const { steps, clockNotes } = traceSteps(spans);
  if (showsAll || steps.some((it) => it.isRoutine && it.span === current)) for (const it of steps) it.isRoutine = false;
  return {
    roots: steps.filter(({ span }) => span.Depth === 0),
    length: steps.reduce((max, it) => Math.max(max, it.start + it.span.Duration), 0),
    clockNotes,
    spent: timeSpent(steps),
    hidden: steps.filter((it) => it.isRoutine).length,
  };
}

/**
 * The rows to draw. Of many steps with one name and parent, those that matter most are kept: the one that leads to
 * `current`, then those that fail, wait, or end last. `limits` says how many, by the key of their fold.
 */
export function rowsOf(
  steps: readonly TraceStep[],
  limits: ReadonlyMap<string, number>,
  current?: Span,
): (TraceStep | Fold)[] {
  const kept = new Set<TraceStep>();
  const folds: Fold[] = [];
  const telling = steps.filter((it) => !it.isRoutine);
  for (const [name, alike] of Map.groupBy(telling, ({ span }) => span.Name)) {
    const { ParentID = "", Depth: depth = 0 } = alike[0]?.span ?? {};
    const key = `${ParentID} ${name}`;
    const ranked = alike.map((step) => summarize(step, current)).sort(byImportance);
    const rest = ranked.splice(limits.get(key) ?? SHOWN);
    for (const { step } of ranked) kept.add(step);
    const [failed, waiting] = [rest.filter((it) => it.fails).length, rest.filter((it) => it.waits).length];
    if (rest.length > 0) folds.push({ key, name, depth, count: rest.length, failed, waiting });
  }
  return [
    ...steps.filter((it) => kept.has(it)).flatMap((it) => [it, ...rowsOf(it.children, limits, current)]),
    ...folds,
  ];
}

/** Of a step together with its descendants. */
interface Summary {
  readonly step: TraceStep;
  readonly isCurrent: boolean;
  readonly fails: boolean;
  readonly waits: boolean;
  readonly end: number;
}

function summarize(step: TraceStep, current: Span | undefined): Summary {
  const { span, start, children } = step;
  const below = children.map((it) => summarize(it, current));
  return {
    step,
    isCurrent: span === current || below.some((it) => it.isCurrent),
    fails: span.Error !== "" || below.some((it) => it.fails),
    waits: span.Waiting !== "" || below.some((it) => it.waits),
    end: below.reduce((max, it) => Math.max(max, it.end), start + span.Duration),
  };
}

function byImportance(a: Summary, b: Summary): number {
  const rank = ({ isCurrent, fails, waits }: Summary) => (isCurrent ? 3 : fails ? 2 : Number(waits));
  // All that wait end now, give or take. They keep their order, so that a refresh shows the same ones.
  return rank(b) - rank(a) || (a.waits || b.waits ? Number(b.waits) - Number(a.waits) : b.end - a.end);
}
