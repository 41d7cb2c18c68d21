import {
  formatDuration,
  formatOperation,
  isFault,
  type Operation,
  parseOperation,
  readOperation,
} from "@steppe/cluster";
import { inContext, requireOne } from "../errors.ts";
import { checkFields, MOMENT, readFields } from "../schema/field-types.ts";
import type { Check, ScenarioCommand, Step } from "../schema/scenario.ts";
import { selectorsOf } from "../schema/selector.ts";
import { planCommand } from "../workloads/command.ts";
import { FIELDS, ONE_COMMAND } from "./fields.ts";

interface ParsedStep extends Step {
  readonly do?: Operation;
}

export interface PlannedStep extends ParsedStep {
  readonly atMs: number;
}

export type TimelineEvent =
  | { readonly kind: "apply" | "undo"; readonly atMs: number; readonly step: PlannedStep }
  | { readonly kind: "check"; readonly atMs: number; readonly check: Check };

/** The report shows this much of the healthy service before the first fault. */
export const LEAD_IN_MS = 2_000;
const TIMING_FLAG = /\s--?(at|for)(?:=|\s+)(\S+)/g;
const IDLE_FLAG = /\s--?idle(?!\S)/;

export function leadIn(durationMs: number): number {
  return Math.min(LEAD_IN_MS, Math.floor(durationMs / 10));
}

export function nameOf(step: ParsedStep): string {
  return step.name ?? (step.do === undefined ? (step.command ?? "function") : formatOperation(step.do));
}

/** As `-fault` takes it: `crash eu -at 5s -for 10s`. */
export function formatTiming(step: PlannedStep): string {
  const { atMs, forMs } = step;
  return `${nameOf(step)} -at ${MOMENT.write?.(atMs)}${forMs === undefined ? "" : ` -for ${formatDuration(forMs)}`}${step.idle ? " -idle" : ""}`;
}

/** False for a command that only prepares or inspects something. */
export function isFaultStep(step: PlannedStep): boolean {
  return (step.do ?? step.undo) !== undefined;
}

export function readStep(given: string | Step): ParsedStep {
  if (typeof given === "string") return readStep(inContext({}, `step "${given}"`, () => splitTiming(given)));
  const { do: written, ...step } = given;
  return inContext(step, typeof written === "string" ? `step "${written}"` : "step", () => {
    checkFields(FIELDS.step, given, ["run"]);
    requireOne("do, command and run (library only)", written, step.command, step.run);
    if (step.undo !== undefined && step.command === undefined) throw new Error("undo requires command");
    if (step.command !== undefined && step.forMs !== undefined && step.undo === undefined)
      throw new Error('"for" requires undo, the command that ends the fault');
    if (step.atMs === Infinity && (written ?? step.undo ?? step.forMs) !== undefined)
      throw new Error("a step at the end can only run a command, because all faults have been undone by then");
    const planned = withCommand(step);
    if (written === undefined) return planned;
    const operation = typeof written === "string" ? parseOperation(written) : readOperation(written);
    if ("id" in operation)
      throw new Error('undo cannot be a step, because fault IDs differ between runs: set "for" on the fault instead');
    // Throws if one is malformed.
    selectorsOf(operation);
    if (step.forMs !== undefined && !isFault(operation.kind)) {
      throw new Error(`${operation.kind} cannot be undone, so "for" is not allowed`);
    }
    return { ...step, do: operation };
  });
}

/** A check or step with the options of its command checked, or without any such options. */
export function withCommand<Item extends ScenarioCommand>(item: Item): Item {
  if (item.command !== undefined) return planCommand(item);
  const [stray] = Object.entries(ONE_COMMAND).find(([, [property]]) => item[property] !== undefined) ?? [];
  if (stray !== undefined) throw new Error(`${stray} requires command`);
  return item;
}

/** Steps without a time are spread evenly up to the next timed step, or to the end of the run. */
export function timeSteps(steps: readonly ParsedStep[], durationMs: number): PlannedStep[] {
  const timed: PlannedStep[] = [];
  let previous: number | undefined;
  let nextTimed = 0;
  for (const [index, step] of steps.entries()) {
    while (nextTimed < index || (nextTimed < steps.length && steps[nextTimed]?.atMs === undefined)) nextTimed++;
    const untimed = nextTimed - index;
    const next = Math.min(steps[nextTimed]?.atMs ?? durationMs, durationMs);
    const spread = previous === undefined ? leadIn(next) : previous + Math.floor((next - previous) / (untimed + 1));
    const { atMs = spread, forMs = 0 } = step;
    inContext(step, `step "${nameOf(step)}"`, () => {
      if (atMs === Infinity || (atMs < durationMs && atMs + forMs <= durationMs)) return;
      throw new Error(
        `it lasts until ${formatDuration(atMs + forMs)}, but the run ends at ${formatDuration(durationMs)}: increase the duration`,
      );
    });
    timed.push({ ...step, atMs });
    if (atMs !== Infinity) previous = atMs;
  }
  return timed;
}

/** In the order in which they happen. At the same time, faults end first and checks come last. It omits the end. */
export function timelineOf(steps: readonly PlannedStep[], checks: readonly Check[] = []): TimelineEvent[] {
  const events: TimelineEvent[] = [
    ...steps.flatMap((step) => (step.forMs ? { kind: "undo" as const, atMs: step.atMs + step.forMs, step } : [])),
    ...steps.map((step) => ({ kind: "apply" as const, atMs: step.atMs, step })),
    ...checks.map((check) => ({ kind: "check" as const, atMs: check.atMs, check })),
  ];
  return events.filter(({ atMs }) => atMs !== Infinity).sort((a, b) => a.atMs - b.atMs);
}

/** Separates the timing flags from the operation in `crash eu -at 5s -for 10s`. */
function splitTiming(text: string): Step {
  const timing = new Map([...text.matchAll(TIMING_FLAG)].map(([, name, value]) => [name, value]));
  const errorFor = (name: string, problem: string): Error => new Error(`-${name} ${problem}`);
  return {
    ...readFields(FIELDS.step, (name) => timing.get(name), errorFor),
    ...(IDLE_FLAG.test(text) && { idle: true }),
    do: text.replace(TIMING_FLAG, "").replace(IDLE_FLAG, ""),
  };
}
