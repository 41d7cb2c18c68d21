// The lanes of workloads on the timeline: which client saw the role claimed, and the operations that prove a violation.
import type { ChaosResult, ClientActivity, WitnessOperation } from "../schema/result.ts";
import { formatInstant, formatWitness } from "./format.ts";
import { group, lane, percent, type Span } from "./lanes.ts";
import { type Markup, markup } from "./markup.ts";

/** A lane for each operation, with its text on the side that has more room. */
export function witnessGroups({ expectations }: ChaosResult, widthMs: number): Markup[] {
  const draw = (operation: WitnessOperation): Markup => {
    const { client, startMs, endMs } = operation;
    const [left, right] = [percent(startMs / widthMs), percent(1 - endMs / widthMs)];
    const text = formatWitness(operation);
    const side =
      startMs < widthMs - endMs
        ? `left:${percent(endMs / widthMs)};right:0`
        : `left:0;right:${percent(1 - startMs / widthMs)};text-align:right`;
    return lane(
      `${client} at ${formatInstant(startMs)}`,
      markup`<div class="span witness" style="left:${left};right:${right}"></div><div class="caption" style="${side}" title="${text}">${text}</div>`,
    );
  };
  return expectations
    .flatMap(({ violations }) => violations)
    .flatMap(({ text, witness = [] }) =>
      witness[0] ? group(`Witness of ${witness[0].workload}: ${text}`, witness.map(draw)) : [],
    );
}

export function claimSpans({ startMs, endMs, pauses }: ClientActivity): Span[] {
  return [...pauses, { startMs: endMs, endMs }]
    .map((pause, n) => ({ startMs: pauses[n - 1]?.endMs ?? startMs, endMs: pause.startMs }))
    .filter((it) => it.endMs > it.startMs)
    .map((it) => ({ ...it, kind: "value", text: "claims the role" }));
}
