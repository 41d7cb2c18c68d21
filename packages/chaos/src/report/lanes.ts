// The parts of the timeline. Positions are percentages of `widthMs`, so the page zooms without a script.
import { lengthOf } from "@steppe/checkers";
import { formatPeriod } from "./format.ts";
import { type Content, type Markup, markup } from "./markup.ts";

/** An interval in a lane. Time that no observation covers is `unknown`. */
export interface Span {
  readonly kind: "fault" | "passing" | "failing" | "value" | "idle" | "errors" | "unknown";
  readonly startMs: number;
  readonly endMs: number;
  readonly text: string;
  /** For a quantity: its share of the lane's height, 0 to 1. */
  readonly level?: number;
}

export function group(title: string, lanes: Content): Markup {
  return markup`\n<div class="group"><h3 title="${title}">${title}</h3>${lanes}</div>`;
}

export function lane(label: string, track: Content): Markup {
  return markup`\n<div class="lane"><div class="label" title="${label}">${label}</div><div class="track">${track}</div></div>`;
}

/** A span has a minimum width, and short ones are drawn last, so that a long neighbour cannot cover them. */
export function drawSpans(spans: readonly Span[], widthMs: number): Markup[] {
  const longestFirst = spans.toSorted((a, b) => lengthOf(b) - lengthOf(a));
  return longestFirst.map(({ kind, startMs, endMs, text, level }) => {
    const position = `left:${percent(startMs / widthMs)};right:${percent(1 - endMs / widthMs)}`;
    const style = level === undefined ? position : `${position};--level:${percent(level)}`;
    const title = `${formatPeriod(startMs, endMs)}: ${text}`;
    return markup`<div class="span ${kind}" style="${style}" title="${title}"><b>${text}</b></div>`;
  });
}

/** Moments, each with its text as a tooltip. */
export function drawTicks(
  kind: "lost" | "replaced" | "restarted" | "line",
  ticks: readonly { readonly atMs: number; readonly text: string }[],
  widthMs: number,
): Markup[] {
  return ticks.map(
    ({ atMs, text }) =>
      markup`<i class="moment ${kind}" style="left:${percent(atMs / widthMs)}" title="${formatPeriod(atMs)}: ${text}"></i>`,
  );
}

export function percent(share: number): string {
  return `${Number((100 * Math.min(1, Math.max(0, share))).toFixed(4))}%`;
}
