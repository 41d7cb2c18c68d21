// Draws a trace: one row for each step, below and to the right of the step that caused it.
import { type ExplainedTrace, type Span, type TraceStep as Step, timeSpent, traceSteps } from "@steppe/api-client";
import { escapeInvisible } from "@steppe/model/text";
import { MILLISECOND, SECOND } from "@steppe/model/time";
import { shortId, styled } from "./print.ts";
import { formatSpan, formatWhen } from "./time.ts";

/** Of more than `ALIKE_MAX` steps with the same parent, name and outcome, only the `SLOWEST` get rows of their own. */
const ALIKE_MAX = 5;
const SLOWEST = 2;
const INDENT_MAX = 12;
const BAR_MIN = 12;
const BAR_MAX = 60;
/** No column is cut below this width. */
const COLUMN_MIN = 8;
const GAP = "  ";
const FORGOTTEN = "Steps are missing: their process did not answer, or no longer has them.";

type Reasons = ExplainedTrace["reasons"];
type Outcomes = ReadonlyMap<Step, readonly string[]>;

interface Row {
  readonly depth: number;
  readonly cells: readonly [step: string, region: string, process: string, duration: string];
  readonly start: number;
  readonly end: number;
  readonly look: keyof typeof LOOKS;
  /** How the step ended or what it waits for, and then its reasons. */
  readonly notes: readonly string[];
}

/** The characters differ too, for a pipe. */
const LOOKS = { done: ["█", "cyan"], waiting: ["░", "yellow"], failed: ["×", "red"], folded: ["─", "dim"] } as const;

interface Options {
  /** Columns of the terminal. With `verbose`, lines may be longer. */
  readonly width: number;
  readonly verbose: boolean;
}

/** `spans` must not be empty. */
export function waterfall({ spans, missing, reasons }: ExplainedTrace, options: Options): string {
  const { origin, steps, clockNotes } = traceSteps(spans);
  const rows = rowsOf(steps, reasons, options.verbose);
  const spent = timeSpent(steps).map(([what, ns]) => `${formatDuration(ns)} ${what}`);
  const { placeOf, skipped } = axisOf(steps);
  const jobs = [...new Set(spans.flatMap((it) => it.JobID || []))];
  const isWaiting = spans.some((it) => it.Waiting !== "");
  const title = [
    `Trace ${spans[0]?.TraceID}`,
    `started ${formatWhen(origin, options.verbose)}`,
    isWaiting ? "still waiting" : `took ${formatDuration(lastEndOf(steps))}`,
  ];
  const notes = [
    ...wrapped("Time  ", spent, options.width),
    ...(missing.length > 0 ? [`Steps may be missing: ${missing.join(", ")} did not answer.`] : []),
    ...(missing.length === 0 && spans.some(isOrphan) ? [FORGOTTEN] : []),
    ...clockNotes,
    ...(skipped > 0 ? [`The bars leave out ${formatDuration(skipped)} in which no step ran.`] : []),
    ...(rows.length < steps.length ? ["Use -verbose to show every step."] : []),
  ];
  return [
    escapeInvisible(title.join(", ")),
    ...(jobs.length > 0
      ? [cut(escapeInvisible(`Job   ${jobs.join(", ")}`), options.verbose ? Infinity : options.width)]
      : []),
    ...draw(rows, placeOf, options),
    ...notes.map(escapeInvisible),
  ].join("\n");
}

/** A list that breaks only between its items, and goes on below the first. */
function wrapped(label: string, items: readonly string[], width: number): string[] {
  const lines: string[] = [];
  for (const item of items) {
    const last = lines.pop();
    if (last === undefined) lines.push(label + item);
    else if (`${last}, ${item},`.length <= width) lines.push(`${last}, ${item}`);
    else lines.push(`${last},`, " ".repeat(label.length) + item);
  }
  return lines;
}

/** The parent of an API method, such as "jobs.register", may be a span of the caller. */
function isOrphan({ Depth, ParentID, Name }: Span): boolean {
  return Depth === 0 && ParentID !== "" && !Name.includes(".");
}

/** For each step, the kinds of it and its descendants, and how they have ended. */
function outcomesOf(steps: readonly Step[], reasons: Reasons): Outcomes {
  const outcomes = new Map<Step, readonly string[]>();
  for (const step of steps.toReversed()) {
    const { ID, Name, Region, Error: failure, Waiting } = step.span;
    const below = step.children.flatMap((it) => outcomes.get(it) ?? []);
    outcomes.set(step, [...new Set([[Name, Region, failure, Waiting, reasons.has(ID) && ID].join(), ...below])]);
  }
  return outcomes;
}

const endOf = ({ start, span }: Step): number => start + span.Duration;
const lastEndOf = (steps: readonly Step[]): number => steps.reduce((max, it) => Math.max(max, endOf(it)), -Infinity);
const firstStartOf = (steps: readonly Step[]): number => steps.reduce((min, it) => Math.min(min, it.start), Infinity);

/**
 * Closes up the pauses that are longer than all steps together, such as the one before a deployment's next evaluation.
 * They would leave one cell for everything else. `placeOf` is from 0 to 1, for the start or the end of a step.
 */
function axisOf(steps: readonly Step[]): { placeOf: (time: number) => number; skipped: number } {
  const gaps: { from: number; length: number }[] = [];
  let end = 0;
  for (const step of steps.toSorted((a, b) => a.start - b.start)) {
    if (step.start > end) gaps.push({ from: end, length: step.start - end });
    end = Math.max(end, endOf(step));
  }
  const lengthOf = (some: typeof gaps) => some.reduce((sum, it) => sum + it.length, 0);
  const busy = end - lengthOf(gaps);
  const pauses = gaps.filter(({ length }) => length > Math.max(busy, SECOND));
  const drawn = (time: number) =>
    pauses.reduce((place, it) => (it.from + it.length / 2 < time ? place - it.length + busy / 8 : place), time);
  return { placeOf: (time) => drawn(time) / (drawn(end) || 1), skipped: lengthOf(pauses) };
}

function rowsOf(steps: readonly Step[], reasons: Reasons, verbose: boolean): Row[] {
  const outcomes = outcomesOf(steps, reasons);
  const telling = (siblings: readonly Step[]) => siblings.filter((it) => !it.isRoutine);
  const shown = (siblings: readonly Step[]) => (verbose ? siblings : fold(telling(siblings), outcomes)).toReversed();
  const rows: Row[] = [];
  const stack: (Step | Row)[] = shown(steps.filter(({ span }) => span.Depth === 0));
  for (let next = stack.pop(); next !== undefined; next = stack.pop()) {
    rows.push("span" in next ? rowOf(next, reasons, verbose) : next);
    if ("span" in next) stack.push(...shown(next.children));
  }
  return rows;
}

/** Replaces most of the siblings that are alike with one row, which follows those that remain. */
function fold(siblings: readonly Step[], outcomes: Outcomes): (Step | Row)[] {
  const replaced = new Map<Step, (Step | Row)[]>();
  for (const alike of Map.groupBy(siblings, (it) => outcomes.get(it)?.join()).values()) {
    if (alike.length <= ALIKE_MAX) continue;
    const hidden = alike.toSorted((a, b) => b.span.Duration - a.span.Duration).slice(SLOWEST);
    for (const step of hidden) replaced.set(step, []);
    const last = alike.findLast((it) => !replaced.has(it)) as Step;
    replaced.set(last, [last, foldedRow(last, hidden)]);
  }
  return siblings.flatMap((it) => replaced.get(it) ?? it);
}

function rowOf(step: Step, reasons: Reasons, verbose: boolean): Row {
  const { Name, Detail, EvalID, AllocID, Region, Process, Duration, Waiting, Error: failure, Depth } = step.span;
  const id = Name === "evaluation" ? EvalID : Name === "allocation" ? AllocID : "";
  const label = [Name, shortId(id, verbose), id === "" || verbose ? Detail : ""].filter(Boolean).join(" ");
  const state = [stateOf(step), verbose ? "" : remarkOn(step.span)].filter(Boolean).join("; ");
  return {
    depth: Depth,
    cells: [label, Region, Process || "-", formatDuration(Duration)],
    start: step.start,
    end: endOf(step),
    look: failure !== "" ? "failed" : Waiting !== "" ? "waiting" : "done",
    notes: [state, ...(reasons.get(step.span.ID) ?? []).map(({ text }) => text)].filter(Boolean),
  };
}

/** Only the innermost step says where the write failed or waits. */
function stateOf({ span, children }: Step): string {
  if (span.Error !== "") return children.some((it) => it.span.Error === span.Error) ? "" : `failed: ${span.Error}`;
  return span.Waiting === "" || children.some((it) => it.span.Waiting !== "") ? "" : `waiting for ${span.Waiting}`;
}

/** What is unusual in the detail of a step whose row has an ID in its place. */
function remarkOn({ Name, Detail }: Span): string {
  if (Name === "evaluation") return ["", "job-register"].includes(Detail) ? "" : `triggered by ${Detail}`;
  return Name === "allocation" ? (/\], ([^\]]+)$/.exec(Detail)?.[1] ?? "") : "";
}

/** `hidden` is sorted, slowest first. */
function foldedRow({ span }: Step, hidden: readonly Step[]): Row {
  const processes = [...new Set(hidden.map((it) => it.span.Process || "-"))];
  const process = processes.length === 1 ? processes.join() : `${processes.length} processes`;
  const longest = formatDuration(hidden[0]?.span.Duration ?? 0);
  return {
    depth: span.Depth,
    cells: [`and ${hidden.length} like it`, span.Region, process, `≤${longest}`],
    start: firstStartOf(hidden),
    end: lastEndOf(hidden),
    look: "folded",
    notes: [],
  };
}

function draw(rows: readonly Row[], placeOf: (time: number) => number, { width, verbose }: Options): string[] {
  const indent = ({ depth }: Row) => " ".repeat(Math.min(depth, INDENT_MAX));
  const head = ["Step", "Region", "Process", ...(verbose ? ["Start"] : []), "Duration"];
  const texts = rows.map((row) => {
    const [step, region, process, duration] = row.cells;
    const offset = verbose ? [formatDuration(row.start)] : [];
    return [indent(row) + step, region, process, ...offset, duration].map(escapeInvisible);
  });
  const widths = head.map((name, i) => texts.reduce((max, it) => Math.max(max, it[i]?.length ?? 0), name.length));
  const room = () => width - widths.reduce((sum, it) => sum + it + GAP.length, 0);
  while (!verbose && room() < BAR_MIN && Math.max(...widths) > COLUMN_MIN) {
    // The step's column is the last to give way, because its indentation takes up to half of it.
    const weights = widths.map((it, i) => (i === 0 && it > COLUMN_MIN ? Math.max(it / 2, COLUMN_MIN + 1) : it));
    const widest = weights.indexOf(Math.max(...weights));
    widths[widest] = (widths[widest] ?? 0) - 1;
  }
  const line = (cells: readonly string[]) =>
    widths.map((size, i) => cut(cells[i] ?? "", size)[i < 3 ? "padEnd" : "padStart"](size)).join(GAP);
  const cells = Math.max(BAR_MIN, Math.min(BAR_MAX, room()));
  return [
    styled("bold", line(head)),
    ...rows.flatMap((row, i) => {
      const [character, color] = LOOKS[row.look];
      const from = Math.min(cells - 1, Math.floor(placeOf(row.start) * cells));
      const bar = character.repeat(Math.max(1, Math.round(placeOf(row.end) * cells) - from));
      const drawn = `${line(texts[i] ?? [])}${GAP}${" ".repeat(from)}${styled(color, bar)}`;
      const notes = row.notes.map((it, n) => `${indent(row)}${n === 0 ? "└" : " "} ${escapeInvisible(it)}`);
      return [drawn, ...notes.map((it) => styled(row.look === "done" ? "dim" : color, it))];
    }),
  ];
}

function cut(text: string, width: number): string {
  return text.length <= width ? text : `${text.slice(0, width - 1).toWellFormed()}…`;
}

function formatDuration(nanoseconds: number): string {
  const ms = Math.max(0, nanoseconds) / MILLISECOND;
  if (ms < 999.5) return `${ms.toFixed(ms < 9.95 ? 1 : 0)}ms`;
  return ms < 59_950 ? `${(ms / 1000).toFixed(1)}s` : formatSpan(Math.round(nanoseconds / SECOND));
}
