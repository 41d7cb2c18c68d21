// Runs the trials of a search, prints their progress, and keeps the most telling report.
//
// Running side by side must not change a verdict. So a trial is repeated alone, once, before it counts:
// 1. if the machine was starved, or trials have shared data, before its violation was certain;
// 2. if it ran beside others, and was inconclusive or violated only limits on time.
import { counted, formatDuration } from "@steppe/cluster";
import { messageOf } from "../errors.ts";
import { safetyOf } from "../expectations/workloads.ts";
import { printable } from "../report/markup.ts";
import { emptyResult } from "../run/experiment.ts";
import type { RunOptions } from "../run/run-chaos.ts";
import { type Alarm, PACES, type TrialObserver } from "../run/trial.ts";
import { endingAt, type Plan } from "../scenario/plan.ts";
import { formatTiming } from "../scenario/steps.ts";
import type { ChaosResult } from "../schema/result.ts";
import { violates } from "./lead.ts";
import type { Machine } from "./machine.ts";
import { Pool, type Slot, type SlotRequest } from "./pool.ts";

export interface RunnerOptions {
  /** Runs a plan on a new cluster. */
  readonly run: (plan: Plan, options: RunOptions) => Promise<ChaosResult>;
  /** How many trials run at once. Default: as many as the machine carries. */
  readonly parallel?: number | undefined;
  /** It gets the report of the smallest violation so far, or else of a trial that was inconclusive. */
  readonly report: string;
  readonly log: (line: string) => void;
  readonly machine: Machine;
}

export interface TrialRequest extends SlotRequest {
  /** Called once, when the trial starts. */
  name(): string;
  readonly plan: Plan;
  readonly pace: keyof typeof PACES;
  /** Whether the alarm is what the caller waits for. A trial accepts only one. */
  accepts(alarm: Alarm): boolean;
  /** What the trial does then. */
  readonly afterAlarm: "stop" | "skip later faults" | "continue";
  /** The report replaces one of less weight. 0, and the default, is for no report. */
  weigh?(result: ChaosResult, alarm: Alarm | undefined): number;
}

export interface Outcome {
  /** As far as it was played. */
  readonly plan: Plan;
  readonly result: ChaosResult;
  /** The one that was accepted. */
  readonly alarm: Alarm | undefined;
  /** Why the trial was repeated alone, and whether that helped. */
  readonly repeated: string | undefined;
}

/** What a repetition takes over from the first attempt. */
interface TrialState {
  name?: string;
  plan: Plan;
  alarm: Alarm | undefined;
  repeated: string | undefined;
}

/** The progress within trials is shown only after this long without a line. */
const LOG_EVERY_MS = 15_000;

export class TrialRunner {
  /** The trial whose report is in the directory, unless writing it failed. */
  kept: Outcome | undefined;
  readonly #options: RunnerOptions;
  readonly #pool: Pool;
  readonly #startMs: number;
  readonly #recoveryMs = new Map<string, number>();
  readonly #running = new Set<Promise<unknown>>();
  #heaviest: { readonly state: TrialState; readonly weight: number } | undefined;
  #loggedMs = 0;

  constructor(options: RunnerOptions) {
    this.#options = options;
    this.#pool = new Pool(options.machine, options.parallel);
    this.#startMs = options.machine.now();
  }

  get elapsedMs(): number {
    return Math.round(this.#options.machine.now() - this.#startMs);
  }

  /** The most trials that have run at once. */
  get peak(): number {
    return this.#pool.peak;
  }

  run(request: TrialRequest): Promise<Outcome> {
    const state = { plan: request.plan, alarm: undefined, repeated: undefined };
    const outcome: Promise<Outcome> = this.#attempt(request, state).finally(() => this.#running.delete(outcome));
    this.#running.add(outcome);
    return outcome;
  }

  /** Resolves once every trial has ended, and its cluster is gone. */
  async drain(): Promise<void> {
    while (this.#running.size > 0) await Promise.all(this.#running);
  }

  log(text: string): void {
    this.#loggedMs = this.elapsedMs;
    this.#options.log(`${formatDuration(Math.floor(this.elapsedMs / 1000) * 1000).padStart(7)}  ${printable(text)}`);
  }

  async #attempt(request: TrialRequest, state: TrialState): Promise<Outcome> {
    const isAlone = state.repeated !== undefined;
    const slot = await this.#pool.acquire(isAlone ? { rank: request.rank, signal: request.signal, isAlone } : request);
    if (slot === undefined) return { ...state, result: emptyResult(state.plan, "interrupted") };
    state.name ??= request.name();
    const { name } = state;
    this.log(`${name}${isAlone ? ", alone" : ""}: ${state.plan.steps.map(formatTiming).join("; ") || "no fault"}`);
    const { result, doubt } = await this.#play(request, state, slot);
    slot.phase = "released";
    if (doubt !== undefined && !isAlone) {
      this.log(`  ${name} will be repeated alone: ${doubt}`);
      // Trials that cannot start side by side probably need the same port or file.
      if (result.verdict === "error" && result.durationMs === 0) this.#pool.serialize();
      return await this.#attempt(request, { ...state, repeated: doubt });
    }
    const remark = doubt === undefined ? "" : `; even alone, ${doubt}`;
    if (state.alarm === undefined || result.verdict !== "interrupted")
      this.log(`  ${name} ${describeOutcome(result)}${remark}`);
    const outcome = { ...state, result, repeated: state.repeated && state.repeated + remark };
    if (this.#heaviest?.state === state) this.kept = outcome;
    return outcome;
  }

  /** `doubt` is the reason not to trust the result. */
  async #play(request: TrialRequest, state: TrialState, slot: Slot) {
    const { run, report } = this.#options;
    const isFirst = state.repeated === undefined;
    const stop = new AbortController();
    const signal = AbortSignal.any([request.signal, stop.signal]);
    let disturbance: string | undefined;
    let judged: ChaosResult | undefined;
    let weight = 0;
    slot.onDisturbance = (reason) => {
      if (state.alarm?.kind === "certain" || signal.aborted || slot.phase === "ending") return;
      disturbance ??= reason;
      if (isFirst) stop.abort();
    };
    const doubtOf = (result: ChaosResult): string | undefined =>
      disturbance ??
      (slot.isShared && state.alarm?.kind !== "certain" ? doubtBesideOthers(request, result) : undefined);
    const wantsReport = (result: ChaosResult): boolean => {
      judged = result;
      weight = isFirst && doubtOf(result) !== undefined ? 0 : (request.weigh?.(result, state.alarm) ?? 0);
      const isHeavier = weight > (this.#heaviest?.weight ?? 0);
      if (isHeavier) this.#heaviest = { state, weight };
      return isHeavier;
    };
    const onProgress = (line: string): void => {
      if (this.elapsedMs - this.#loggedMs >= LOG_EVERY_MS)
        this.log(`  ${state.name} at work: ${line.replace(/^ *[\d.]+s {2}/, "")}`);
    };
    const observer = this.#observer(request, state, slot, stop);
    const result = await run(state.plan, { report, wantsReport, signal, onProgress, observer }).catch((error) => {
      if (judged === undefined)
        return signal.aborted
          ? emptyResult(state.plan, "interrupted")
          : emptyResult(state.plan, "error", messageOf(error));
      // The verdict stands without its report.
      this.log(`  ${state.name} could not write its report or remove its cluster: ${messageOf(error)}`);
      return judged;
    });
    return { result, doubt: weight > 0 && isFirst ? undefined : doubtOf(result) };
  }

  #observer(request: TrialRequest, state: TrialState, slot: Slot, stop: AbortController): TrialObserver {
    return {
      pace: PACES[request.pace],
      recoveryMs: this.#recoveryMs,
      onBegin() {
        slot.phase = "testing";
      },
      onEnd() {
        slot.phase = "ending";
      },
      onForeignData: () => this.#pool.separate("the trials share data, which the service keeps outside its cluster"),
      onAlarm: (alarm) => {
        if (state.alarm !== undefined || stop.signal.aborted || request.signal.aborted || !request.accepts(alarm))
          return false;
        state.alarm = alarm;
        const verb = alarm.kind === "certain" ? "VIOLATED" : "may violate";
        this.log(`  ${state.name} ${verb} ${alarm.expectation} (${alarm.text})`);
        if (request.afterAlarm === "stop") stop.abort();
        if (request.afterAlarm !== "skip later faults") return false;
        state.plan = endingAt(state.plan, alarm.positionMs);
        return true;
      },
    };
  }
}

/** Other trials slow a trial down even on a machine that is not starved. A trial without a report decides nothing. */
function doubtBesideOthers({ plan, weigh }: TrialRequest, result: ChaosResult): string | undefined {
  if (result.verdict === "error") return `beside other trials, it ${describeOutcome(result)}`;
  if (result.verdict !== "violated" || weigh === undefined) return undefined;
  const isOfData = plan.workloads.some((it) => it.maxLagMs === undefined && violates(result, safetyOf(it).name));
  return isOfData ? undefined : "beside other trials, it exceeded a limit";
}

function describeOutcome(result: ChaosResult): string {
  const { verdict, error, expectations } = result;
  const changes = holderChangesOf(result);
  const violated = expectations.filter(({ status }) => status === "violated");
  switch (verdict) {
    case "passed":
      return changes === undefined ? "passed" : `passed, with ${counted(changes, "change")} of holder`;
    case "violated":
      return `VIOLATED ${violated.map((it) => `${it.name} (${it.observed})`).join("; ")}`;
    case "error":
      return `was inconclusive: ${error?.split("\n", 1)}`;
    case "interrupted":
      return "was cancelled";
  }
}

/** Undefined without an `exclusive` workload. */
export function holderChangesOf({ workloads = [] }: ChaosResult): number | undefined {
  const changes = workloads.flatMap((it) => it.holderChanges ?? []);
  return changes.length === 0 ? undefined : changes.reduce((sum, it) => sum + it);
}
