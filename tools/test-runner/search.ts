// Runs seeded tests with fresh seeds, for a given time.
//
// No step starts after that time, but running ones end, which can take a quarter of an hour more. On real processes, a
// seed fixes the steps, but not their timing.
import { randomInt } from "node:crypto";
import type { Result, Step } from "./run-steps.ts";

export interface Target {
  readonly name: string;
  /** Its steps run alone. */
  readonly isAlone?: boolean;
  step(seed: number): Step;
}

interface Tally {
  readonly target: Target;
  readonly running: Set<Step>;
  ended: number;
  seconds: number;
}

/** Gives each target the same share of the time, whether one of its steps takes a second or minutes. */
export class Search {
  readonly #tallies: readonly Tally[];

  constructor(targets: readonly Target[]) {
    this.#tallies = targets.map((target) => ({ target, running: new Set(), ended: 0, seconds: 0 }));
  }

  /** `progress` returns the fraction of the time that has passed. */
  *steps(progress: () => number): Generator<Step> {
    const alone = this.#tallies.filter(({ target }) => target.isAlone);
    const others = this.#tallies.filter(({ target }) => !target.isAlone);
    // Later in the search, a step that runs alone would leave lanes idle until the longest running step had ended.
    while (progress() < alone.length / this.#tallies.length) yield nextStep(alone);
    while (progress() < 1) yield nextStep(others);
  }

  record({ step, seconds }: Result): void {
    const tally = this.#tallies.find(({ running }) => running.has(step));
    if (tally === undefined) return;
    tally.running.delete(step);
    tally.ended += 1;
    tally.seconds += seconds;
  }

  /** A short search does not reach every target, and must not seem to. */
  describe(): string {
    const lines = this.#tallies.map(
      ({ target, ended, seconds }) =>
        `${String(ended).padStart(6)} in ${(seconds / 60).toFixed(1).padStart(5)} min  ${target.name}`,
    );
    return ["Steps of each target:", ...lines].join("\n");
  }
}

function nextStep(tallies: readonly Tally[]): Step {
  const { target, running } = tallies.reduce((best, it) =>
    (it.running.size - best.running.size || it.seconds - best.seconds) < 0 ? it : best,
  );
  const step = target.step(randomInt(2, 2 ** 30));
  running.add(step);
  return step;
}
