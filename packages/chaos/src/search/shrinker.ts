// Looks for the fewest and shortest steps that still violate an expectation.
//
// 1. The first round tries the likeliest plan alone. In the others the candidates run side by side, and the first in
//    their order that fails wins, whichever ends first.
// 2. A candidate fails as soon as it raises an alarm, and the next round begins.
// 3. The winner's trial goes on to its end, with the full wait for recovery, unless a smaller plan wins meanwhile. Only
//    that end confirms it, and replaces the report.
// 4. If that complete run passes, the search shrinks again, with the full wait in every trial.
import type { Plan } from "../scenario/plan.ts";
import { type Lead, violates } from "./lead.ts";
import { type Candidate, candidatesOf, guessOf, type Origin } from "./shrink-plan.ts";
import type { TrialRunner } from "./trial-runner.ts";

export interface ShrinkOptions {
  readonly signal: AbortSignal;
  /** Once false, only a candidate that has failed once gets another trial. */
  hasTime(): boolean;
  /** Whether an alarm that is not certain counts too. */
  readonly trustsAlarms: boolean;
}

/** A plan that has failed, or has raised an alarm. */
export interface Failing {
  readonly plan: Plan;
  /** Whether its complete run violates the expectation. */
  readonly isConfirmed: Promise<boolean>;
}

interface Attempt {
  readonly expectation: string;
  readonly options: ShrinkOptions;
  /** The candidate's place in its round. */
  readonly rank: number;
  /** Of its report. */
  readonly weight: number;
}

export class Shrinker {
  readonly #runner: TrialRunner;
  /** The reports of later rounds and of preferred candidates weigh more. */
  #weight: number;
  #trials = 0;

  /** `weight` is that of the report of the trial that found the violation. */
  constructor(runner: TrialRunner, weight: number) {
    this.#runner = runner;
    this.#weight = weight;
  }

  /** Undefined if no smaller plan fails. */
  async shrink({ plan, expectation, suspects, onsetMs }: Lead, options: ShrinkOptions): Promise<Failing | undefined> {
    const steps = plan.steps.toSorted((a, b) => a.atMs - b.atMs || 0);
    const idsOf = (some: Plan["steps"]): number[] => some.map((it) => steps.indexOf(it));
    let origin: Origin = { plan: { ...plan, steps }, ids: idsOf(steps), suspects: idsOf(suspects), onsetMs };
    let best: (Failing & { readonly cancel: AbortController }) | undefined;
    const passed = new Set<string>();
    for (let propose = guessOf; ; propose = candidatesOf) {
      const candidates = propose(origin).filter(({ key }) => !passed.has(key));
      const winner = await this.#round(candidates, expectation, options);
      for (const { key } of candidates.slice(0, winner?.rank)) passed.add(key);
      if (winner !== undefined) {
        best?.cancel.abort();
        [best, origin] = [winner, { ...origin, plan: winner.plan, ids: winner.ids }];
      } else if (propose === candidatesOf) return best;
    }
  }

  async #round(candidates: readonly Candidate[], expectation: string, options: ShrinkOptions) {
    this.#weight += candidates.length;
    const entries = candidates.map((candidate, rank) => {
      const cancel = new AbortController();
      const own = { ...options, signal: AbortSignal.any([options.signal, cancel.signal]) };
      const verdict = this.#try(candidate, { expectation, options: own, rank, weight: this.#weight - rank });
      return { ids: candidate.ids, rank, cancel, verdict };
    });
    for (const { rank, verdict } of entries) {
      void verdict.then((failing) => {
        if (failing !== undefined) for (const later of entries.slice(rank + 1)) later.cancel.abort();
      });
    }
    for (const { verdict, ...entry } of entries) {
      const failing = await verdict;
      if (failing !== undefined) return { ...entry, ...failing };
    }
    return undefined;
  }

  async #try({ plans, needs }: Candidate, attempt: Attempt): Promise<Failing | undefined> {
    for (const [n, plan] of plans.entries()) {
      const isDecisive = needs === "any" || n === plans.length - 1;
      const failing = await this.#trial(plan, attempt, { isDecisive, hasFailed: needs === "all" && n > 0 });
      if (failing === undefined ? needs === "all" : isDecisive) return failing;
    }
    return undefined;
  }

  #trial(plan: Plan, attempt: Attempt, { isDecisive = false, hasFailed = false }): Promise<Failing | undefined> {
    const { expectation, options, rank, weight } = attempt;
    return new Promise((resolve) => {
      const isConfirmed: Promise<boolean> = this.#runner
        .run({
          name: () => `candidate ${++this.#trials}`,
          plan,
          rank,
          pace: isDecisive ? "reported" : "unreported",
          isUrgent: rank === 0,
          signal: options.signal,
          mayStart: () => hasFailed || options.hasTime(),
          accepts(alarm) {
            if (alarm.expectation !== expectation || !(options.trustsAlarms || alarm.kind === "certain")) return false;
            resolve({ plan, isConfirmed });
            return true;
          },
          afterAlarm: isDecisive ? "continue" : "stop",
          ...(isDecisive && { weigh: (result) => (violates(result, expectation) ? weight : 0) }),
        })
        .then(({ result }) => violates(result, expectation));
      void isConfirmed.then((fails) => resolve(fails ? { plan, isConfirmed } : undefined));
    });
  }
}
