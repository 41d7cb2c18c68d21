// Faults, probes and regions on one time axis. Positions are percentages, so the page zooms without a script.
import { lengthOf, percentile } from "@steppe/checkers";
import type { ChaosResult, ProbeResult } from "../schema/result.ts";
import { formatPeriod, formatTime } from "./format.ts";
import { type Content, type Markup, markup } from "./markup.ts";
import { allocationSpans, faultSpan, leaderSpans, packRows, probeSpans, type Span } from "./spans.ts";

const ZOOMS = [1, 5, 25];
const TICKS_PER_SCREEN = 12;
const TICK_SECONDS = [0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800];
const HOUR_MS = 3_600_000;
/** Up to this many faults get a lane each; more share the lanes of their regions. */
const FAULT_LANES_MAX = 12;
const LATENCY_COLUMNS = 5000;

export function renderTimeline(result: ChaosResult): Markup {
  const { durationMs } = result;
  const spans = (label: string, all: readonly Span[]) => lane(label, drawSpans(all, durationMs));
  const violations = result.expectations
    .flatMap((it) => it.violations)
    .map(({ atMs, endMs = atMs, text }): Span => ({ kind: "failing", startMs: atMs, endMs, text }));
  const faults = faultRows(result).map(([label, row]) => spans(label, row));
  const groups = [
    faults.length > 0 && group("Faults", faults),
    violations.length > 0 && group("Expectations", spans("violations", violations)),
    result.probes.map((it) =>
      group(`Probe ${it.name}`, [spans("result", probeSpans(it, durationMs)), latencyLane(it, durationMs)]),
    ),
    result.regions.map((it) =>
      group(`Region ${it.name}`, [
        spans("leader", leaderSpans(it, durationMs)),
        spans("allocations listed as running", allocationSpans(it, durationMs)),
      ]),
    ),
  ];
  const axes = ZOOMS.map((zoom) => axis(zoom, durationMs));
  return markup`<div class="legend">
${["fault", "passing", "failing", "unknown"].map((kind) => markup`<span><i class="${kind}"></i>${kind}</span>`)}
<span role="radiogroup" aria-label="Zoom">Zoom ${ZOOMS.map(zoomChoice)}</span></div>
<div class="scroll" tabindex="0"><div class="timeline">${lane("", axes)}${groups}</div></div>`;
}

function faultRows({ faults, durationMs }: ChaosResult): [label: string, spans: Span[]][] {
  if (faults.length <= FAULT_LANES_MAX) return faults.map((it) => [it.text, [faultSpan(it, durationMs)]]);
  return [...new Set(faults.map(({ region }) => region))].sort().flatMap((region) => {
    const spans = faults.filter((it) => it.region === region).map((it) => faultSpan(it, durationMs));
    return packRows(spans).map((row): [string, Span[]] => [region ?? "other steps", row]);
  });
}

function group(title: string, lanes: Content): Markup {
  return markup`\n<div class="group"><h3 title="${title}">${title}</h3>${lanes}</div>`;
}

function lane(label: string, track: Content): Markup {
  return markup`\n<div class="lane"><div class="label" title="${label}">${label}</div><div class="track">${track}</div></div>`;
}

/** A span has a minimum width, and short ones are drawn last, so that a long neighbour cannot cover them. */
function drawSpans(spans: readonly Span[], durationMs: number): Markup[] {
  const longestFirst = spans.toSorted((a, b) => lengthOf(b) - lengthOf(a));
  return longestFirst.map(({ kind, startMs, endMs, text, level }) => {
    const position = `left:${percent(startMs / durationMs)};right:${percent(1 - endMs / durationMs)}`;
    const style = level === undefined ? position : `${position};--level:${percent(level)}`;
    const title = `${formatPeriod(startMs, endMs)}: ${text}`;
    return markup`<div class="span ${kind}" style="${style}" title="${title}"><b>${text}</b></div>`;
  });
}

/** Each column shows its slowest passing attempt: an average would hide a spike. */
function latencyLane({ samples }: ProbeResult, durationMs: number): Content {
  const columns = new Map<number, number>();
  for (const { atMs, latencyMs } of samples.filter(({ ok }) => ok)) {
    const column = Math.round(Math.min(1, atMs / durationMs) * LATENCY_COLUMNS);
    columns.set(column, Math.max(latencyMs, columns.get(column) ?? 0));
  }
  const slowestMs = percentile([...columns.values()], 1);
  if (slowestMs === undefined) return undefined;
  const bars = [...columns].map(([x, ms]) => `M${x} 100v-${Math.max(3, Math.round((100 * ms) / (slowestMs || 1)))}`);
  return lane(
    `latency, 0 to ${formatTime(slowestMs)}`,
    markup`<svg viewBox="0 0 ${LATENCY_COLUMNS} 100" preserveAspectRatio="none" role="img" aria-label="Latency of passing attempts"><path d="${bars}"/></svg>`,
  );
}

function axis(zoom: number, durationMs: number): Markup {
  const leastMs = durationMs / zoom / TICKS_PER_SCREEN;
  const stepMs =
    TICK_SECONDS.map((s) => s * 1000).find((ms) => ms >= leastMs) ?? Math.ceil(leastMs / HOUR_MS) * HOUR_MS;
  const ticks = Array.from({ length: Math.floor(durationMs / stepMs) + 1 }, (_, n) => n * stepMs).map(
    (ms) => markup`<div class="tick" style="left:${percent(ms / durationMs)}"><span>${formatTime(ms)}</span></div>`,
  );
  return markup`<div class="axis x${zoom}" aria-hidden="true">${ticks}</div>`;
}

function zoomChoice(zoom: number): Markup {
  return markup`<label><input type="radio" name="zoom" id="x${zoom}" ${zoom === 1 && "checked"}>${zoom}×</label>
<style>body:has(#x${zoom}:checked) { --zoom: ${zoom} } body:has(#x${zoom}:checked) .x${zoom} { display: block }</style>`;
}

function percent(share: number): string {
  return `${Number((100 * Math.min(1, Math.max(0, share))).toFixed(4))}%`;
}
