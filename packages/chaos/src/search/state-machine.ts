// The course of a search: a state and an event give the next state and the effects to perform. Pure.
//
//   trials ──▶ an alarm or a violation ──▶ shrinking ──▶ replays
//      ◀────────── a false alarm, if no run was violated ──┘
//
// 1. After each event, the runs that the state needs are started, and all others are cancelled. An interrupted search
//    starts none.
// 2. No trial begins after `forMs`, except the first and those that began before. Candidates have `shrinkForMs`.
// 3. A trial that raises an alarm skips its later faults, and shrinking begins without waiting for its result.
// 4. An alarm is false if the result of its run does not confirm it. The search then returns to a confirmed violation, if
//    it has one, or else runs its trials in full. From then on it follows only certain alarms, or none if the false alarm
//    was certain.
// 5. A run that others or a starved machine may have affected is repeated alone, once, and the repetition counts.
// 6. No violation is dropped, not even that of a cancelled run. A violation that is in doubt under rule 5 is unconfirmed,
//    and so is a certain alarm that proves false. An unconfirmed violation prevents a pass, and a confirmed one is shrunk.
// 7. The report is that of the smallest plan with a confirmed violation, or else of the run with the worst outcome.
//
// An alarm steers the search, and never decides it. Only a run with the full wait for recovery confirms a doubtful
// violation: a shorter wait would confirm a lost value sooner, but would fail a store that is only slow.
import { describeOutcome, describePlan } from "../report/search-text.ts";
import type { Alarm } from "../run/trial.ts";
import { endingAt, type Plan } from "../scenario/plan.ts";
import type { ChaosResult } from "../schema/result.ts";
import {
  deservesReport,
  doubtBesideOthers,
  type Ended,
  type Finished,
  isFinished,
  outcomeOf,
  progressOf,
  type Requeued,
  type Run,
  type Running,
  type RunRequest,
  requestOf,
  violates,
  type Waiting,
} from "./runs.ts";
import { beginShrinking, type RunsByKey, type Shrinking, shrink } from "./shrinking.ts";

export interface SearchSettings {
  readonly planOf: (trial: number) => Plan;
  readonly forMs: number;
  readonly shrinkForMs: number;
  readonly replays: number;
}

export interface SearchState {
  readonly runs: readonly Run[];
  /** The run whose report is kept. */
  readonly reported?: Finished;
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
  | { readonly kind: "start"; readonly run: Waiting | Requeued }
  | { readonly kind: "stop"; readonly id: number }
  /** Only in reply to the run's own `alarm`. */
  | { readonly kind: "skip-faults"; readonly id: number }
  /** Only in reply to the run's own `ended`. */
  | { readonly kind: "report"; readonly id: number }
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
  if (event.kind === "ended") return end(state, run, event, observed);
  if (state.isInterrupted) return [state];
  if (event.kind === "admitted")
    return run.kind === "waiting" || run.kind === "requeued" ? admit(state, run, observed) : [state];
  if (run.kind !== "running") return [state];
  return event.kind === "alarm" ? raise(state, run, event.alarm) : disturb(state, run, event.reason);
}

/** Rule 2. */
function admit(
  state: SearchState,
  run: Waiting | Requeued,
  { nowMs, forMs, shrinkForMs, replays }: Observed,
): Transition {
  const { role, rank, repeated, plan } = run;
  const begun = new Set(state.runs.flatMap((it) => (it.role === role && hasBegun(it) ? it.key : [])));
  const { startMs = nowMs } = state.timing;
  const deadlineMs = { trial: forMs, candidate: startMs + shrinkForMs, replay: Infinity }[role];
  if (nowMs >= deadlineMs && !run.isOwed && !begun.has(run.key))
    return [{ ...state, timing: { ...state.timing, isCutShort: role === "candidate" } }, stop(run)];
  const number = { trial: rank + 1, candidate: begun.size + 1, replay: `${rank + 1} of ${replays}` }[role];
  const { name = `${role} ${number}`, ...progress } = progressOf(run);
  const timing = { ...state.timing, ...(role === "candidate" && { startMs }) };
  const text = `${name}${repeated ? ", alone" : ""}: ${describePlan(plan)}`;
  return [withRun({ ...state, timing }, { ...run, ...progress, kind: "running", name }), log(text)];
}

/** Rule 3. */
function raise(state: SearchState, run: Running, alarm: Alarm): Transition {
  const { kind, expectation } = alarm;
  // Correct services are often unavailable for a while after a fault.
  const isSuitable = { trial: kind !== "unavailable", candidate: true, replay: kind === "certain" }[run.role];
  const isAwaited = run.alarm === undefined && (run.expectation ?? expectation).id === expectation.id;
  if (!isSuitable || !isAwaited || !state.trustedAlarms.includes(kind)) return [state];
  const line = log(
    `  ${run.name} ${kind === "certain" ? "VIOLATED" : "may violate"} ${expectation.name} (${alarm.text})`,
  );
  if (!run.isDecisive) return [withRun(state, { ...run, kind: "answered", alarm }), line, stop(run)];
  if (run.role !== "trial") return [withRun(state, { ...run, alarm }), line];
  const plan = endingAt(run.plan, alarm.positionMs);
  return [withRun(state, { ...run, alarm, expectation, plan }), line, { kind: "skip-faults", id: run.id }];
}

/** Rule 5. A disturbance cannot explain a certain alarm, and a repetition runs to its end in any case. */
function disturb(state: SearchState, run: Running, reason: string): Transition {
  if (run.alarm?.kind === "certain") return [state];
  if (run.repeated) return [withRun(state, { ...run, doubt: run.doubt ?? reason })];
  return [withRun(state, { ...run, kind: "disturbed", doubt: reason }), stop(run)];
}

/** Rules 4 and 5. */
function end(
  state: SearchState,
  run: Run,
  event: SearchEvent & { kind: "ended" },
  { planOf, nowMs }: Observed,
): Transition {
  const { result, isShared } = event;
  const { name, alarm, doubt = isShared ? doubtBesideOthers(run, result) : undefined } = progressOf(run);
  const ended: Ended = { ...run, kind: "ended", name, alarm, doubt, result, endedMs: nowMs };
  const discarded: Finished = { ...ended, kind: "discarded" };
  const [isCancelled, isViolated] = [run.kind === "cancelled", violates(result, run.expectation)];
  const isNeeded = !isCancelled && !state.isInterrupted;
  // The violation of a run that is not decisive never becomes the finding, so the doubt does no harm.
  const matters = run.isDecisive || (alarm === undefined && !isViolated);
  if (isNeeded && matters && name !== undefined && doubt !== undefined && run.repeated === undefined) {
    const again: Requeued = {
      ...requestOf(run),
      kind: "requeued",
      id: state.runs.length,
      name,
      alarm,
      repeated: doubt,
    };
    const effects: Effect[] = [log(`  ${name} will be repeated alone: ${doubt}`), { kind: "start", run: again }];
    // Runs that cannot start side by side probably need the same port or file.
    if (failedToStart(result)) effects.push({ kind: "serialize" });
    return record({ ...state, runs: [...state.runs, again] }, discarded, effects);
  }
  const remark = run.repeated && doubt ? `; even alone, ${doubt}` : "";
  const isSilent = name === undefined || (alarm !== undefined && (isCancelled || !run.isDecisive));
  const lines = isSilent ? [] : [log(`  ${name} ${describeOutcome(result)}${remark}`)];
  if (!isNeeded || !run.isDecisive || alarm === undefined || isViolated)
    return record(state, isCancelled ? discarded : ended, lines);
  const trustedAlarms = state.trustedAlarms.filter((it) => it === "certain" && alarm.kind !== "certain");
  const hasSkippedFaults = run.role === "trial" && run.plan.steps.length < planOf(run.trial).steps.length;
  if (result.verdict === "passed") lines.push(log("That was a false alarm. The trials that it cut short run again"));
  return record({ ...state, trustedAlarms, shrinking: undefined }, hasSkippedFaults ? discarded : ended, lines);
}

/** Rule 7. */
function record(state: SearchState, run: Finished, effects: readonly Effect[]): Transition {
  if (!deservesReport(run, state.reported)) return [withRun(state, run), ...effects];
  return [withRun({ ...state, reported: run }, run), ...effects, { kind: "report", id: run.id }];
}

/** Rules 3 and 6: trials, until there is something to follow up. */
function neededRuns(state: SearchState, { planOf, replays, nowMs }: Observed): [SearchState, RunRequest[]] {
  const { runs, reported } = state;
  const byKey = runsByKey(state);
  const alarmed = runs.filter((it) => it.role === "trial" && isActive(it) && progressOf(it).alarm !== undefined);
  const source = reported && outcomeOf(reported) === "violated" ? reported : alarmed[0];
  const from = state.shrinking ?? (source && beginShrinking(source, Math.max(...runs.map((it) => it.round)) + 1));
  if (from !== undefined) {
    const [shrinking, requests] = shrink(from, byKey, replays);
    const confirming = [from.source, shrinking.best].filter(({ key }) => byKey.has(key));
    return [{ ...state, shrinking, timing: { suspectedMs: nowMs, ...state.timing } }, [...confirming, ...requests]];
  }
  // If the first trial cannot begin, the scenario itself is broken.
  const first = byKey.get("0");
  const isBroken = first?.kind === "ended" && failedToStart(first.result);
  const lastBegun = Math.max(-1, ...runs.flatMap((it) => (hasBegun(it) ? it.trial : [])));
  const trials = Array.from({ length: isBroken ? 0 : lastBegun + 2 }, (_, n) => {
    const trial = { key: `${n}`, role: "trial", trial: n, rank: n, round: 0, isDecisive: true } as const;
    return byKey.get(trial.key) ?? { ...trial, plan: planOf(n), isOwed: n === 0 };
  });
  return [{ ...state, timing: {} }, trials];
}

/** Rule 1. */
function reconcile(state: SearchState, needed: readonly RunRequest[]): Transition {
  const byKey = runsByKey(state);
  const cancelled = state.runs.filter(
    (it) => isActive(it) && it.kind !== "answered" && !needed.some(({ key }) => key === it.key),
  );
  const kept = state.runs.map(
    (it): Run => (cancelled.includes(it) ? { ...it, ...progressOf(it), kind: "cancelled" } : it),
  );
  const added = needed
    .filter(({ key }) => !byKey.has(key))
    .map((it, n): Waiting => ({ ...it, kind: "waiting", id: kept.length + n }));
  const starts = added.map((run): Effect => ({ kind: "start", run }));
  return [{ ...state, runs: [...kept, ...added] }, ...cancelled.map(stop), ...starts];
}

const runsByKey = ({ runs }: SearchState): RunsByKey =>
  new Map(runs.flatMap((it) => (it.kind === "cancelled" || it.kind === "discarded" ? [] : [[it.key, it]])));
const withRun = (state: SearchState, run: Run): SearchState => ({ ...state, runs: state.runs.with(run.id, run) });
const isActive = (run: Run): boolean => run.kind !== "cancelled" && !isFinished(run);
const hasBegun = (run: Run): boolean => progressOf(run).name !== undefined;
const failedToStart = ({ verdict, durationMs }: ChaosResult): boolean => verdict === "error" && durationMs === 0;
const stop = ({ id }: Run): Effect => ({ kind: "stop", id });
const log = (text: string): Effect => ({ kind: "log", text });
