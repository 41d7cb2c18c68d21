// Accounts for the whole time of a trace. Steps overlap, so each moment counts for the step that says most about it.
import type { Span } from "../../gen/bodies.ts";
import type { TraceStep } from "./trace-steps.ts";

/** What a moment counts as, if a step of this name lasts. The first one wins. */
const USES: readonly (readonly [isIt: (span: Span) => boolean, what: string])[] = [
  [named("schedule", "plan"), "scheduling"],
  waitingFor("a worker"),
  [named("allocation", "task"), "starting tasks"],
  [named("health"), "waiting for health"],
  [named("completion"), "running tasks"],
  waitingFor("a node that fits"),
  waitingFor("the end of its delay", "waiting to reschedule"),
  [named("queue"), "waiting for a region"],
  [named("evaluation"), "scheduling"],
  [(it) => it.Name === "deployment" && it.Error === "progress deadline", "waiting for the progress deadline"],
  [named("deployment"), "waiting for the deployment's next step"],
  [() => true, "in requests"],
];

function named(...names: readonly string[]): (span: Span) => boolean {
  return ({ Name }) => names.includes(Name);
}

function waitingFor(thing: string, what = `waiting for ${thing}`): (typeof USES)[number] {
  return [({ Name, Detail, Waiting }) => (Name === "wait" ? Detail === `for ${thing}` : Waiting === thing), what];
}

/** Nanoseconds by what they were spent on, the most first. They add up to the trace's duration. */
export function timeSpent(steps: readonly TraceStep[]): [what: string, ns: number][] {
  const edges = steps.flatMap(({ span, start }) => {
    const use = USES.findIndex(([isIt]) => isIt(span));
    return [
      { time: start, use, change: 1 },
      { time: start + span.Duration, use, change: -1 },
    ];
  });
  const open = USES.map(() => 0);
  const spent = new Map<string, number>();
  let before = 0;
  for (const { time, use, change } of edges.sort((a, b) => a.time - b.time)) {
    const what = USES[open.findIndex((it) => it > 0)]?.[1] ?? "between steps";
    if (time > before) spent.set(what, (spent.get(what) ?? 0) + time - before);
    before = Math.max(before, time);
    open[use] = (open[use] ?? 0) + change;
  }
  return [...spent].sort((a, b) => b[1] - a[1]);
}
