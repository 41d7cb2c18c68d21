import type { FaultRecord, Outage, ProbeSample } from "../schema/result.ts";

export interface Span {
  readonly startMs: number;
  readonly endMs: number;
}

/**
 * An outage runs from the start of a failed attempt to the first success of an attempt that began no earlier, or else to
 * `endMs`. An attempt that hangs for longer than `patienceMs` opens one too, even if it passes in the end.
 * `samples` are in the order in which they began.
 */
export function findOutages(samples: readonly ProbeSample[], endMs: number, patienceMs = Infinity): Outage[] {
  const outages: Outage[] = [];
  let successMs = Infinity;
  for (const { atMs, latencyMs, ok, detail } of samples.toReversed()) {
    if (ok) successMs = Math.min(successMs, atMs + latencyMs);
    if (ok && latencyMs <= patienceMs) continue;
    const later = outages.at(-1);
    const joined = later !== undefined && later.startMs <= successMs ? outages.pop() : undefined;
    outages.push({
      startMs: atMs,
      endMs: joined?.endMs ?? Math.min(successMs, endMs),
      isOpen: joined?.isOpen ?? successMs === Infinity,
      detail: ok ? `response took ${seconds(latencyMs)}` : detail,
    });
  }
  return outages.reverse();
}

export function availabilityOf(outages: readonly Span[], durationMs: number): number {
  return durationMs === 0 ? 1 : 1 - outages.reduce((sum, it) => sum + lengthOf(it), 0) / durationMs;
}

/** The stretches of an outage in which no fault was in effect. */
export function outsideFaults(outage: Span, faults: readonly FaultRecord[]): Span[] {
  let spans = [outage];
  for (const { startMs, endMs = Infinity } of faults) {
    spans = spans
      .flatMap((span) => [
        { startMs: span.startMs, endMs: Math.min(span.endMs, startMs) },
        { startMs: Math.max(span.startMs, endMs), endMs: span.endMs },
      ])
      .filter((span) => lengthOf(span) > 0);
  }
  return spans;
}

export function lengthOf({ startMs, endMs }: Span): number {
  return endMs - startMs;
}

/** A measured time: `80ms`, `12.34s`. */
export function seconds(ms: number): string {
  return ms < 1_000 ? `${Math.round(ms)}ms` : `${Math.ceil(ms / 10) / 100}s`;
}
