// What the timeline shows, as intervals. Time that no observation covers is `unknown`.
import { percentile } from "@steppe/checkers";
import type { FaultRecord, ProbeResult, RegionSample, RegionTimeline } from "../schema/result.ts";

export interface Span {
  readonly kind: "fault" | "passing" | "failing" | "value" | "unknown";
  readonly startMs: number;
  readonly endMs: number;
  readonly text: string;
  /** For a quantity: its share of the lane's height, 0 to 1. */
  readonly level?: number;
}

type Appearance = Omit<Span, "startMs" | "endMs">;
type Change = Omit<Span, "endMs">;

const UNKNOWN: Appearance = { kind: "unknown", text: "unknown" };
const PASSING: Appearance = { kind: "passing", text: "passing" };
const FAILING: Appearance = { kind: "failing", text: "failing" };
/** How overdue a probe's next attempt may be before its last result no longer counts. */
const OVERDUE_MS = 1000;
/** The moment before the first sample stays blank: at its minimum width it would look like an incident. */
const START_MS = 250;

export function faultSpan({ text, startMs, endMs, error }: FaultRecord, durationMs: number): Span {
  if (error === undefined) return { kind: "fault", startMs, endMs: endMs ?? durationMs, text };
  return { kind: "unknown", startMs, endMs: endMs ?? durationMs, text: `${text} (failed)` };
}

/** Spreads spans over as few rows as keep them from overlapping. */
export function packRows(spans: readonly Span[]): Span[][] {
  const rows: Span[][] = [];
  for (const span of spans.toSorted((a, b) => a.startMs - b.startMs)) {
    const row = rows.find((it) => (it.at(-1) as Span).endMs < span.startMs);
    if (row === undefined) rows.push([span]);
    else row.push(span);
  }
  return rows;
}

export function probeSpans({ samples, outages }: ProbeResult, durationMs: number): Span[] {
  const gaps = samples.slice(1).map(({ atMs }, n) => atMs - (samples[n]?.atMs ?? 0));
  const intervalMs = percentile(gaps, 0.5) ?? 0;
  const changes = samples.flatMap(({ atMs, latencyMs, ok }, n): Change[] => {
    const attempt = { ...(ok ? PASSING : FAILING), startMs: atMs };
    const dueMs = atMs + latencyMs + intervalMs;
    const isOverdue = (samples[n + 1]?.atMs ?? durationMs) > dueMs + OVERDUE_MS;
    return isOverdue ? [attempt, { ...UNKNOWN, startMs: dueMs }] : [attempt];
  });
  const isInOutage = (span: Span) => outages.some((it) => it.startMs <= span.startMs && span.endMs <= it.endMs);
  return [
    ...spansOf(changes, durationMs).filter((span) => !isInOutage(span)),
    ...outages.map(({ startMs, endMs, detail }) => ({ ...FAILING, startMs, endMs, text: detail ?? FAILING.text })),
  ];
}

export function leaderSpans({ name, samples }: RegionTimeline, durationMs: number): Span[] {
  const appearance = ({ leader }: RegionSample): Appearance => {
    if (leader === "unknown") return UNKNOWN;
    if (leader === "none") return { kind: "failing", text: "no leader" };
    return { kind: "value", text: leader.replace(`${name}/`, "") };
  };
  const changes = samples.map((it) => ({ ...appearance(it), startMs: it.atMs }));
  return spansOf(changes, durationMs);
}

export function allocationSpans({ samples }: RegionTimeline, durationMs: number): Span[] {
  const most = samples.reduce((max, it) => (it.allocations === "unknown" ? max : Math.max(max, it.allocations)), 1);
  const appearance = ({ allocations }: RegionSample): Appearance =>
    allocations === "unknown" ? UNKNOWN : { kind: "value", text: String(allocations), level: allocations / most };
  const changes = samples.map((it) => ({ ...appearance(it), startMs: it.atMs }));
  return spansOf(changes, durationMs);
}

/** Each change holds until the next one that differs. */
function spansOf(changes: readonly Change[], durationMs: number): Span[] {
  return [{ ...UNKNOWN, startMs: 0 }, ...changes]
    .filter((change, n, all) => change.text !== all[n - 1]?.text)
    .map((change, n, all) => ({ ...change, endMs: all[n + 1]?.startMs ?? Math.max(durationMs, change.startMs) }))
    .filter(({ endMs }, n) => n > 0 || endMs > START_MS);
}
