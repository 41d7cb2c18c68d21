// Runs seeded tests with fresh seeds, for a given time.
import { randomInt } from "node:crypto";
import type { Result, Step } from "./run-steps.ts";

export interface Target {
  readonly name: string;
  step(seed: number): Step;
}

/** Gives each target the same share of the time, whether one of its steps takes a second or minutes. */
export class Search {
  readonly #seconds: Map<Target, number>;
  readonly #running = new Map<Step, Target>();

  constructor(targets: readonly Target[]) {
    this.#seconds = new Map(targets.map((target) => [target, 0]));
  }

  *steps(isOver: () => boolean): Generator<Step> {
    while (!isOver()) {
      const running = [...this.#running.values()];
      const copiesOf = (target: Target) => running.filter((it) => it === target).length;
      const [next] = [...this.#seconds].sort(([a, aTime], [b, bTime]) => copiesOf(a) - copiesOf(b) || aTime - bTime);
      if (next === undefined) return;
      const step = next[0].step(randomInt(2, 2 ** 30));
      this.#running.set(step, next[0]);
      yield step;
    }
  }

  record({ step, seconds }: Result): void {
    const target = this.#running.get(step);
    this.#running.delete(step);
    if (target !== undefined) this.#seconds.set(target, (this.#seconds.get(target) ?? 0) + seconds);
  }
}
