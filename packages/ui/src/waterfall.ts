// Lays out the spans of a trace: places them on one time axis, and folds long runs of like steps.
import type { Span } from "@steppe/api-client";

export interface Step {
  readonly span: Span;
  /** Nanoseconds since the trace began. */
  readonly start: number;
  readonly children: Step[];
}

export interface Layout {
  readonly roots: readonly Step[];
  /** Nanoseconds until the last step ended, or until now if one waits. */
  readonly length: number;
  /** The largest correction of a clock, in nanoseconds. */
  readonly skew: number;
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

/**
 * `spans` are in the order of a waterfall. Each starts on the clock of its process, so one may seem to start before its
 * parent, or to outlast the call that forwarded it. Such a span moves to its parent's start. A descendant may be on the
 * same wrong clock, so it takes the correction of an ancestor if that brings it nearer to its parent.
 */
export function layOut(spans: readonly Span[]): Layout {
  const roots: Step[] = [];
  const ancestors: { readonly step: Step; readonly correction: number }[] = [];
  const origin = spans.reduce((min, it) => (it.Depth === 0 ? Math.min(min, Number(it.StartTime)) : min), Infinity);
  let [length, skew] = [0, 0];
  for (const span of spans) {
    ancestors.splice(span.Depth);
    const parent = ancestors.at(-1)?.step;
    const own = Number(span.StartTime) - origin;
    const candidates = [own, ...ancestors.map(({ correction }) => own + correction)];
    const [start = parent?.start ?? 0] = candidates.filter((it) => fits(it, span, parent)).sort((a, b) => a - b);
    const step = { span, start, children: [] };
    (parent?.children ?? roots).push(step);
    ancestors.push({ step, correction: start - own });
    length = Math.max(length, start + span.Duration);
    skew = Math.max(skew, Math.abs(start - own));
  }
  return { roots, length, skew };
}

function fits(start: number, { Duration }: Span, parent: Step | undefined): boolean {
  if (parent === undefined) return true;
  const { Name, Waiting, Error: error } = parent.span;
  const encloses = Name === "forward" && Waiting === "" && error === "";
  return start >= parent.start && !(encloses && start + Duration > parent.start + parent.span.Duration);
}

/**
 * The rows to draw. Of many steps with one name and parent, those that matter most are kept: the one that leads to
 * `current`, then those that fail, wait, or end last. `limits` says how many, by the key of their fold.
 */
export function rowsOf(steps: readonly Step[], limits: ReadonlyMap<string, number>, current?: Span): (Step | Fold)[] {
  const kept = new Set<Step>();
  const folds: Fold[] = [];
  for (const [name, alike] of Map.groupBy(steps, ({ span }) => span.Name)) {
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
  readonly step: Step;
  readonly isCurrent: boolean;
  readonly fails: boolean;
  readonly waits: boolean;
  readonly end: number;
}

function summarize(step: Step, current: Span | undefined): Summary {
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
