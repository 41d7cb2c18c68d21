// The course of a search: a state and an event give the next state and the effects to perform. Pure.
//
//   trials ──▶ an alarm or a violation ──▶ shrinking ──▶ replays
//      ◀────────── a false alarm, if no run was violated ──┘
//
// 1. After each event, the runs that the state needs are started, and all others are cancelled. An interrupted search
//    starts none.
// 2. No trial begins after `forMs`, except the first and those that began before. Candidates have `shrinkForMs`.
// 3. A trial that raises an alarm skips its later faults, and shrinking begins without waiting for its result.
// 4. An alarm is false if the result of its run does not confirm it. The search then goes back to the violation that it
//    has or else to its trials, which run in full, and no longer follows alarms of that strength.
// 5. A run that others or a starved machine may have affected is repeated alone, once, and the repetition counts.
// 6. No violation is dropped, not even that of a cancelled run. One that is in doubt under rule 5 is unconfirmed, and so is
//    a certain alarm that proves false. Those prevent a pass; any other is followed up.
// 7. The report is that of the smallest plan with a confirmed violation, or else of the run with the worst outcome.
import { describeOutcome, describePlan } from "../report/search-text.ts";
import type { Alarm } from "../run/trial.ts";
import { endingAt, type Plan } from "../scenario/plan.ts";
import type { ChaosResult } from "../schema/result.ts";
import { deservesReport, doubtBesideOthers, outcomeOf, type Run, type RunRequest, violates } from "./runs.ts";
import { beginShrinking, type RunsByKey, type Shrinking, shrink } from "./shrinking.ts";

export interface SearchSettings {
  readonly planOf: (trial: number) => Plan;
  readonly forMs: number;
  readonly shrinkForMs: number;
  readonly replays: number;
}

export interface SearchState {
  readonly runs: readonly Run[];
  /** The run that the report is of. */
  readonly reported?: Run;
  readonly trustedAlarms: readonly Alarm["kind"][];
  readonly shrinking?: Shrinking | undefined;
  /** When shrinking began, when its first candidate started, and whether its time ran out. */
  readonly timing: { readonly suspectedMs?: number; readonly startMs?: number; readonly isCutShort?: boolean };
  readonly isInterrupted: boolean;
}

export type SearchEvent =
  | { readonly kind: "begin" }
  | { readonly kind: "interrupt" }
  /** The machine has room for the run. */
  | { readonly kind: "admitted"; readonly id: number }
  | { readonly kind: "alarm"; readonly id: number; readonly alarm: Alarm }
  | { readonly kind: "disturbed"; readonly id: number; readonly reason: string }
  /** The last event of every run, also of one that never began. */
  | { readonly kind: "ended"; readonly id: number; readonly result: ChaosResult; readonly isShared: boolean };

export type Effect =
  | { readonly kind: "start"; readonly run: Run }
  | { readonly kind: "stop" | "skip-faults" | "report"; readonly id: number }
  /** From now on, only one run is admitted at a time. */
  | { readonly kind: "serialize" }
  | { readonly kind: "log"; readonly text: string };

export type Transition = readonly [SearchState, ...Effect[]];

/** What the shell supplies with each event. `nowMs` counts from the start of the search. */
type Observed = SearchSettings & { readonly nowMs: number };

export const INITIAL_STATE: SearchState = {
  runs: [],
  trustedAlarms: ["certain", "limit", "missing", "unavailable"],
  timing: {},
  isInterrupted: false,
};

export function transition(state: SearchState, event: SearchEvent, observed: Observed): Transition {
  const [changed, ...effects] = apply(state, event, observed);
  if (changed.isInterrupted) return [changed, ...effects];
  const [next, ...more] = reconcile(...neededRuns(changed, observed));
  return [next, ...effects, ...more];
}

function apply(state: SearchState, event: SearchEvent, observed: Observed): Transition {
  if (event.kind === "begin") return [state];
  if (event.kind === "interrupt") return [{ ...state, isInterrupted: true }, ...state.runs.filter(isActive).map(stop)];
  const run = state.runs[event.id] as Run;
  if (event.kind === "ended") return end(state, { ...run, endedMs: observed.nowMs }, event, observed);
  if (!isActive(run) || isStopping(run) || state.isInterrupted) return [state];
  if (event.kind === "admitted") return admit(state, run, observed);
  if (event.kind === "alarm") return raise(state, run, event.alarm);
  if (run.alarm?.kind === "certain") return [state];
  return [withRun(state, { ...run, doubt: run.doubt ?? event.reason }), ...(run.repeated ? [] : [stop(run)])];
}

/** Rule 2. */
function admit(state: SearchState, run: Run, { nowMs, forMs, shrinkForMs, replays }: Observed): Transition {
  const { role, rank, repeated, plan } = run;
  const begun = new Set(state.runs.flatMap((it) => (it.role === role && it.name ? it.key : [])));
  const { startMs = nowMs } = state.timing;
  const deadlineMs = { trial: forMs, candidate: startMs + shrinkForMs, replay: Infinity }[role];
  if (nowMs >= deadlineMs && !run.isOwed && !begun.has(run.key))
    return [{ ...state, timing: { ...state.timing, isCutShort: role === "candidate" } }, stop(run)];
  const number = { trial: rank + 1, candidate: begun.size + 1, replay: `${rank + 1} of ${replays}` }[role];
  const { name = `${role} ${number}` } = run;
  const timing = { ...state.timing, ...(role === "candidate" && { startMs }) };
  const text = `${name}${repeated ? ", alone" : ""}: ${describePlan(plan)}`;
  return [withRun({ ...state, timing }, { ...run, name }), log(text)];
}

/** Rule 3. */
function raise(state: SearchState, run: Run, alarm: Alarm): Transition {
  const { kind, expectation } = alarm;
  // Correct services are often unavailable for a while after a fault.
  const isSuitable = { trial: kind !== "unavailable", candidate: true, replay: kind === "certain" }[run.role];
  const isAwaited = run.alarm === undefined && (run.expectation ?? expectation).id === expectation.id;
  if (!isSuitable || !isAwaited || !state.trustedAlarms.includes(kind)) return [state];
  const line = log(
    `  ${run.name} ${kind === "certain" ? "VIOLATED" : "may violate"} ${expectation.name} (${alarm.text})`,
  );
  if (run.role !== "trial") return [withRun(state, { ...run, alarm }), line, ...(run.isDecisive ? [] : [stop(run)])];
  const plan = endingAt(run.plan, alarm.positionMs);
  return [withRun(state, { ...run, alarm, expectation, plan }), line, { kind: "skip-faults", id: run.id }];
}

/** Rules 4 and 5. */
function end(state: SearchState, run: Run, event: SearchEvent & { kind: "ended" }, { planOf }: Observed): Transition {
  const { result, isShared } = event;
  const doubt = run.doubt ?? (isShared ? doubtBesideOthers(run, result) : undefined);
  const ended = { ...run, result, doubt };
  const isNeeded = !run.isVoid && !state.isInterrupted;
  // The violation of a run that is not decisive never becomes the finding, so the doubt does no harm.
  const matters = run.isDecisive || (run.alarm === undefined && !violates(ended, run.expectation));
  if (isNeeded && matters && doubt !== undefined && run.repeated === undefined) {
    const again = { ...run, id: state.runs.length, doubt: undefined, repeated: doubt };
    const line = log(`  ${run.name} will be repeated alone: ${doubt}`);
    const effects: Effect[] = [line, { kind: "start", run: again }];
    // Runs that cannot start side by side probably need the same port or file.
    if (result.verdict === "error" && result.durationMs === 0) effects.push({ kind: "serialize" });
    return record({ ...state, runs: [...state.runs, again] }, { ...ended, isVoid: true }, effects);
  }
  const remark = run.repeated && doubt ? `; even alone, ${doubt}` : "";
  const isSilent = run.name === undefined || (run.alarm !== undefined && (run.isVoid || !run.isDecisive));
  const lines = isSilent ? [] : [log(`  ${run.name} ${describeOutcome(result)}${remark}`)];
  if (!isNeeded || !run.isDecisive || run.alarm === undefined || violates(ended, run.expectation))
    return record(state, ended, lines);
  const trustedAlarms = state.trustedAlarms.filter((it) => it === "certain" && run.alarm?.kind !== "certain");
  const isVoid = run.role === "trial" && run.plan.steps.length < planOf(run.trial).steps.length;
  if (result.verdict === "passed") lines.push(log("That was a false alarm. The trials that it cut short run again"));
  return record({ ...state, trustedAlarms, shrinking: undefined }, { ...ended, isVoid }, lines);
}

/** Rule 7. */
function record(state: SearchState, run: Run, effects: readonly Effect[]): Transition {
  if (!deservesReport(run, state.reported)) return [withRun(state, run), ...effects];
  return [withRun({ ...state, reported: run }, run), ...effects, { kind: "report", id: run.id }];
}

/** Rules 3 and 6: trials, until there is something to follow up. */
function neededRuns(state: SearchState, { planOf, replays, nowMs }: Observed): [SearchState, RunRequest[]] {
  const { runs, reported } = state;
  const byKey = runsByKey(state);
  const alarmed = runs.filter((it) => it.role === "trial" && it.alarm !== undefined && isActive(it));
  const source = reported && outcomeOf(reported) === "violated" ? reported : alarmed[0];
  const from = state.shrinking ?? (source && beginShrinking(source, Math.max(...runs.map((it) => it.round)) + 1));
  if (from !== undefined) {
    const [shrinking, requests] = shrink(from, byKey, replays);
    const confirming = [from.source, shrinking.best].filter(({ key }) => byKey.has(key));
    return [{ ...state, shrinking, timing: { suspectedMs: nowMs, ...state.timing } }, [...confirming, ...requests]];
  }
  // If the first trial cannot begin, the scenario itself is broken.
  const { verdict, durationMs } = byKey.get("0")?.result ?? {};
  const lastBegun = Math.max(-1, ...runs.flatMap((it) => (it.name ? it.trial : [])));
  const trials = Array.from({ length: verdict === "error" && durationMs === 0 ? 0 : lastBegun + 2 }, (_, n) => {
    const trial = { key: `${n}`, role: "trial", trial: n, rank: n, round: 0, isDecisive: true } as const;
    return byKey.get(trial.key) ?? { ...trial, plan: planOf(n), isOwed: n === 0 };
  });
  return [{ ...state, timing: {} }, trials];
}

/** Rule 1. */
function reconcile(state: SearchState, needed: readonly RunRequest[]): Transition {
  const byKey = runsByKey(state);
  const cancelled = state.runs.filter(
    (it) => isActive(it) && !needed.some(({ key }) => key === it.key) && !hasAnswered(it),
  );
  const added = needed.filter(({ key }) => !byKey.has(key)).map((it, n) => ({ ...it, id: state.runs.length + n }));
  const runs = [...state.runs.map((it) => (cancelled.includes(it) ? { ...it, isVoid: true } : it)), ...added];
  return [{ ...state, runs }, ...cancelled.map(stop), ...added.map((run): Effect => ({ kind: "start", run }))];
}

const runsByKey = ({ runs }: SearchState): RunsByKey =>
  new Map(runs.flatMap((it) => (it.isVoid ? [] : [[it.key, it]])));
const withRun = (state: SearchState, run: Run): SearchState => ({ ...state, runs: state.runs.with(run.id, run) });
const isActive = ({ result, isVoid }: Run): boolean => result === undefined && !isVoid;
/** An alarm is all that is needed of a run that is not decisive. */
const hasAnswered = ({ alarm, isDecisive }: Run): boolean => alarm !== undefined && !isDecisive;
const isStopping = (run: Run): boolean => hasAnswered(run) || (run.doubt !== undefined && run.repeated === undefined);
const stop = ({ id }: Run): Effect => ({ kind: "stop", id });
const log = (text: string): Effect => ({ kind: "log", text });
