// How available a system was to its clients: outages, gaps between acknowledgements, and latency.
import type { Operation } from "./history.ts";

/** The fields of an operation that availability depends on. */
export type Attempt = Pick<Operation, "start" | "end" | "outcome" | "error">;

/** A period, in milliseconds. */
export interface Span {
  readonly startMs: number;
  readonly endMs: number;
}

/** The period from the start of a failed attempt until a later attempt has succeeded. */
export interface Outage extends Span {
  /** Attempts were still failing when the history ended. */
  readonly isOpen: boolean;
  /** Why its first attempt failed. */
  readonly detail?: string | undefined;
}

/**
 * An outage runs from the start of an attempt that is not `ok` to the first success of an attempt that started no
 * earlier, or else to `endMs`. An attempt that takes longer than `latencyMaxMs` opens one even if it succeeds.
 */
export function findOutages(history: readonly Attempt[], endMs: number, latencyMaxMs: number = Infinity): Outage[] {
  const outages: Outage[] = [];
  let successMs = Infinity;
  for (const { start, end = start, outcome, error } of history.toSorted((a, b) => a.start - b.start).reverse()) {
    const isOk = outcome === "ok";
    if (isOk) successMs = Math.min(successMs, end);
    if (isOk && end - start <= latencyMaxMs) continue;
    const later = outages.at(-1);
    const merged = later !== undefined && later.startMs <= successMs ? outages.pop() : undefined;
    outages.push({
      startMs: start,
      endMs: merged?.endMs ?? Math.min(successMs, endMs),
      isOpen: merged?.isOpen ?? successMs === Infinity,
      detail: isOk ? `response took ${seconds(end - start)}` : error,
    });
  }
  return outages.reverse();
}

/** The share of the time, from 0 to 1, that was outside the outages. */
export function availabilityOf(outages: readonly Span[], durationMs: number): number {
  return durationMs === 0 ? 1 : 1 - outages.reduce((sum, it) => sum + lengthOf(it), 0) / durationMs;
}

/** Splits a period at each acknowledgement, which is the end of an `ok` operation. */
export function gapsBetween(history: readonly Attempt[], fromMs: number, toMs: number): Span[] {
  const acknowledgements = history
    .flatMap(({ start, end = start, outcome }) => (outcome === "ok" && end > fromMs && end < toMs ? [end] : []))
    .sort((a, b) => a - b);
  return [fromMs, ...acknowledgements].map((startMs, n) => ({ startMs, endMs: acknowledgements[n] ?? toMs }));
}

/** The longest time in a period without an acknowledgement. */
export function longestGap(history: readonly Attempt[], fromMs: number, toMs: number): number {
  return longest(gapsBetween(history, fromMs, toMs));
}

/** The latencies of the `ok` operations that started in the half-open period. */
export function latencies(history: readonly Attempt[], fromMs: number = -Infinity, toMs: number = Infinity): number[] {
  return history
    .filter(({ start, outcome }) => outcome === "ok" && start >= fromMs && start < toMs)
    .map(({ start, end = start }) => end - start);
}

/** The nearest-rank percentile for a `share` above 0 and up to 1. Undefined if there are no values. */
export function percentile(values: readonly number[], share: number): number | undefined {
  return values.toSorted((a, b) => a - b)[Math.ceil(share * values.length) - 1];
}

export function lengthOf({ startMs, endMs }: Span): number {
  return endMs - startMs;
}

/** The length of the longest span, or 0. */
export function longest(spans: readonly Span[]): number {
  return spans.reduce((most, span) => Math.max(most, lengthOf(span)), 0);
}

/** The stretches of an outage in which no fault was in effect. A fault without an end was never undone. */
export function outsideFaults(
  outage: Span,
  faults: readonly { readonly startMs: number; readonly endMs?: number | undefined }[],
): Span[] {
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

/** Formats a measured time: `80ms`, `12.34s`. */
export function seconds(ms: number): string {
  return ms < 1_000 ? `${Math.round(ms)}ms` : `${Math.ceil(ms / 10) / 100}s`;
}
