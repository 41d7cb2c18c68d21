// `steppe chaos search`: trials until one is violated, then shrinking, then replays that only count how often it recurs.
//
// The search does not wait for a trial that has raised an alarm: it cancels the others, and starts shrinking. If that trial
// then passes, it is run again in full with the cancelled ones, and only certain alarms are followed from then on.
//
// A trial that has raised an alarm skips its later faults, but waits for its whole `recovery_timeout`. A replay ends
// early only if its violation is certain.
import type { Alarm } from "../run/trial.ts";
import type { Plan } from "../scenario/plan.ts";
import { formatTiming } from "../scenario/steps.ts";
import type { ChaosResult } from "../schema/result.ts";
import type { Finding, SearchResult, Trial } from "../schema/search-result.ts";
import { type Lead, leadOfAlarm, leadOfResult, violates } from "./lead.ts";
import { type Failing, Shrinker } from "./shrinker.ts";
import { holderChangesOf, type Outcome, type RunnerOptions, TrialRunner } from "./trial-runner.ts";

export interface SearchOptions extends RunnerOptions {
  readonly seed: number;
  readonly planOf: (trial: number) => Plan;
  /** No trial begins after this long, except to shrink. */
  readonly forMs: number;
  readonly shrinkForMs: number;
  readonly replays: number;
  readonly signal: AbortSignal;
}

/** The first trial that has raised an alarm, or was violated. */
interface Discovery {
  /** Counted from 0. */
  readonly index: number;
  readonly lead: Lead;
  readonly atMs: number;
  readonly outcome: Promise<Outcome>;
}

/** Which report is most worth keeping. Those of shrinking weigh more. */
const WEIGHTS = { inconclusive: 1, unchecked: 2, violated: 3 } as const;

export class Search {
  readonly #options: SearchOptions;
  readonly #runner: TrialRunner;
  readonly #shrinker: Shrinker;
  /** Those that count, by index. */
  readonly #trials = new Map<number, Trial>();
  /** So many trials run however late it is: the first, and those that were begun and cancelled. */
  #owed = 1;
  /** The trials that have raised a false alarm. They are run again without regard to any. */
  readonly #refuted = new Set<number>();
  #trustsAlarms = true;
  #isShrunk = true;
  /** Set when the first candidate has its turn. */
  #shrinkUntilMs: number | undefined;

  constructor(options: SearchOptions) {
    this.#options = options;
    this.#runner = new TrialRunner(options);
    this.#shrinker = new Shrinker(this.#runner, WEIGHTS.violated);
  }

  async run(): Promise<SearchResult> {
    const { seed, signal } = this.#options;
    let finding: Finding | undefined;
    while (finding === undefined) {
      const discovery = await this.#explore();
      finding = discovery && (await this.#investigate(discovery));
      await this.#runner.drain();
      if (discovery === undefined) break;
    }
    const place = ({ verdict, number }: Trial): number => (verdict === "violated" ? Infinity : number);
    const trials = [...this.#trials.values()].sort((a, b) => place(a) - place(b));
    const isConclusive = trials.some(({ verdict }) => verdict === "passed") && !trials.some((it) => it.isUnchecked);
    const verdict = finding ? "violated" : signal.aborted ? "interrupted" : isConclusive ? "passed" : "error";
    const { elapsedMs: durationMs, peak: parallel, kept } = this.#runner;
    return { verdict, seed, durationMs, parallel, trials, finding, result: kept?.result };
  }

  /** Runs the trials that have not counted yet. Undefined if they all end without a discovery. */
  async #explore(): Promise<Discovery | undefined> {
    const cancels = new Map<number, AbortController>();
    const ends: Promise<void>[] = [];
    const first = Promise.withResolvers<Discovery | undefined>();
    let isOver = false;
    const end = (discovery?: Discovery): void => {
      if (!isOver) for (const [index, cancel] of cancels) if (index !== discovery?.index) cancel.abort();
      isOver = true;
      first.resolve(discovery);
    };
    for (let index = 0; !isOver; index++) {
      if (this.#trials.has(index)) continue;
      const cancel = new AbortController();
      cancels.set(index, cancel);
      const { hasStarted, ended } = this.#startTrial(index, cancel.signal, end);
      ends.push(ended);
      if (!(await hasStarted)) break;
    }
    return await Promise.race([first.promise, Promise.all(ends).then(() => undefined)]);
  }

  /** `end` ends the exploration. */
  #startTrial(index: number, cancelled: AbortSignal, end: (discovery?: Discovery) => void) {
    const { planOf, forMs, signal } = this.#options;
    const [plan, runner] = [planOf(index), this.#runner];
    const started = Promise.withResolvers<boolean>();
    const discover = (lead: Lead): void => end({ index, lead, outcome, atMs: runner.elapsedMs });
    const outcome: Promise<Outcome> = runner.run({
      name: () => `trial ${index + 1}`,
      plan,
      rank: index,
      pace: "exploring",
      signal: AbortSignal.any([signal, cancelled]),
      mayStart: () => {
        if (runner.elapsedMs < forMs) this.#owed = Math.max(this.#owed, index + 1);
        started.resolve(index < this.#owed);
        return index < this.#owed;
      },
      accepts: (alarm) => {
        // Correct services are often unavailable for a while after a fault.
        const isTrusted = alarm.kind === "certain" || (this.#trustsAlarms && alarm.kind !== "unavailable");
        if (!isTrusted || this.#refuted.has(index)) return false;
        discover(leadOfAlarm(plan, alarm));
        return true;
      },
      afterAlarm: "skip later faults",
      weigh: (result, alarm) => {
        if (cancelled.aborted) return 0;
        if (result.verdict === "violated") discover(leadOfResult(plan, result));
        return weightOf(result, alarm);
      },
    });
    const ended = outcome.then((it) => {
      started.resolve(false);
      const { verdict, durationMs } = it.result;
      if (it.plan === plan && (verdict === "passed" || verdict === "error"))
        this.#trials.set(index, summarize(index, it));
      // The scenario itself is broken, and no other trial would begin either.
      if (index === 0 && verdict === "error" && durationMs === 0) end();
    });
    return { hasStarted: started.promise, ended };
  }

  /** Undefined after a false alarm. */
  async #investigate(discovery: Discovery): Promise<Finding | undefined> {
    const { index, lead, atMs } = discovery;
    const runner = this.#runner;
    const refuted = new AbortController();
    this.#shrinkUntilMs = undefined;
    const shrinking = this.#shrink(lead, refuted.signal);
    const outcome = await discovery.outcome;
    const { result, alarm } = outcome;
    const foundAfterMs = alarm === undefined || alarm.kind === "certain" ? atMs : runner.elapsedMs;
    if (!violates(result, lead.expectation, alarm)) {
      refuted.abort();
      await shrinking;
      await runner.drain();
      this.#trustsAlarms = false;
      this.#refuted.add(index);
      if (result.verdict === "passed") runner.log("That was a false alarm. The trials that it cut short run again");
      // The trial may have violated another expectation, or a candidate this one.
      const { kept } = runner;
      if (kept?.result.verdict !== "violated") return undefined;
      const other = { lead: leadOfResult(kept.plan, kept.result), outcome: Promise.resolve(kept) };
      return await this.#investigate({ ...other, index, atMs: runner.elapsedMs });
    }
    this.#trials.set(index, { ...summarize(index, outcome), verdict: "violated" });
    const { plan, replays } = await this.#confirm(lead, await shrinking);
    return {
      expectation: lead.expectation,
      suspectedAfterMs: atMs,
      foundAfterMs,
      found: this.#options.planOf(index).steps.map(formatTiming),
      shrunk: plan.steps.map(formatTiming),
      isShrunk: this.#isShrunk && !this.#options.signal.aborted,
      replays,
    };
  }

  #shrink(lead: Lead, ...cancels: AbortSignal[]): Promise<Failing | undefined> {
    const { signal, shrinkForMs } = this.#options;
    this.#isShrunk = true;
    return this.#shrinker.shrink(lead, {
      signal: AbortSignal.any([signal, ...cancels]),
      trustsAlarms: this.#trustsAlarms,
      hasTime: () => {
        this.#shrinkUntilMs ??= this.#runner.elapsedMs + shrinkForMs;
        this.#isShrunk &&= this.#runner.elapsedMs < this.#shrinkUntilMs;
        return this.#isShrunk;
      },
    });
  }

  /** Replays the shrunk plan while its own trial ends. If that passes, shrinks again from the smallest confirmed plan. */
  async #confirm(lead: Lead, shrunk: Failing | undefined): Promise<Pick<Finding, "replays"> & { plan: Plan }> {
    const { plan, isConfirmed } = shrunk ?? { plan: lead.plan, isConfirmed: true };
    const refuted = new AbortController();
    const replays = this.#replay(plan, lead.expectation, refuted.signal);
    if (await isConfirmed) return { plan, replays: await replays };
    refuted.abort();
    await this.#runner.drain();
    this.#trustsAlarms = false;
    const confirmed = { ...lead, plan: this.#runner.kept?.plan ?? lead.plan };
    return await this.#confirm(confirmed, await this.#shrink(confirmed));
  }

  /** The trials that chose the plan are biased towards failing, so they do not count. */
  async #replay(plan: Plan, expectation: string, cancelled: AbortSignal): Promise<Finding["replays"]> {
    const { replays: length, signal } = this.#options;
    const replay = (rank: number): Promise<Outcome> =>
      this.#runner.run({
        name: () => `replay ${rank + 1} of ${length}`,
        plan,
        rank,
        pace: "unreported",
        isUrgent: true,
        signal: AbortSignal.any([signal, cancelled]),
        accepts: (alarm) => alarm.kind === "certain" && alarm.expectation === expectation,
        afterAlarm: "stop",
      });
    const outcomes = await Promise.all(Array.from({ length }, (_, n) => replay(n)));
    const ended = outcomes.filter(({ result, alarm }) => alarm !== undefined || result.verdict !== "interrupted");
    return {
      failed: ended.filter(({ result, alarm }) => violates(result, expectation, alarm)).length,
      of: ended.length,
    };
  }
}

function weightOf(result: ChaosResult, alarm: Alarm | undefined): number {
  if (result.verdict === "violated" || (alarm && violates(result, alarm.expectation, alarm))) return WEIGHTS.violated;
  if (result.verdict !== "error") return 0;
  return isUnchecked(result) ? WEIGHTS.unchecked : WEIGHTS.inconclusive;
}

function isUnchecked({ durationMs, expectations, workloads = [] }: ChaosResult): boolean {
  // The expectations of the workloads come first.
  return durationMs > 0 && expectations.slice(0, workloads.length).some(({ status }) => status === "unchecked");
}

function summarize(index: number, { result, repeated }: Outcome): Trial {
  const { verdict, error, faults, workloads = [] } = result;
  return {
    number: index + 1,
    verdict,
    error,
    faults: faults.map(({ text, hasHit = true }) => ({ text, hasHit })),
    acknowledged: workloads.flatMap((it) => it.clients).reduce((sum, { ok }) => sum + ok, 0),
    holderChanges: holderChangesOf(result),
    isUnchecked: isUnchecked(result),
    repeated,
  };
}
