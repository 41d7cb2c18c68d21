// What each step of the gate cost in a recorded run, and what it may cost. The processors are the gate's limit.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Result } from "./run-steps.ts";

export interface Cost {
  readonly seconds: number;
  readonly cpuSeconds: number;
}

/** By the command that repeats the step. */
export type Costs = Readonly<Record<string, Cost>>;

const FILE = join(import.meta.dirname, "costs.json");

/** Two cores for 25 minutes. */
export const GATE_CPU_SECONDS: number = 2 * 25 * 60;

/** CPU seconds. A step counts against the first budget whose name is in its command. */
export const BUDGETS: Readonly<Record<string, number>> = {
  "test/docker/": 0,
};

export function recordedCosts(): Costs {
  return JSON.parse(readFileSync(FILE, "utf8")) as Costs;
}

export function costsOf(results: readonly Result[]): Costs {
  const steps = results.toSorted((a, b) => (a.step.replay < b.step.replay ? -1 : 1));
  return Object.fromEntries(
    steps.map((it) => [it.step.replay, { seconds: Math.round(it.seconds), cpuSeconds: Math.round(it.cpuSeconds) }]),
  );
}

export function recordCosts(costs: Costs): void {
  writeFileSync(FILE, `${JSON.stringify(costs, undefined, 2)}\n`);
}

/** A line for each budget that the steps exceed. */
export function overruns(costs: Costs, budgets: typeof BUDGETS = BUDGETS): string[] {
  const spent = Map.groupBy(Object.entries(costs), ([step]) => Object.keys(budgets).find((it) => step.includes(it)));
  return [...spent].flatMap(([name, steps]) => {
    if (name === undefined) return steps.map(([step]) => `${step} has no budget`);
    const cpuSeconds = steps.reduce((sum, [, cost]) => sum + cost.cpuSeconds, 0);
    return cpuSeconds > (budgets[name] as number)
      ? `${name} took ${cpuSeconds} s of CPU time; its budget is ${budgets[name]} s`
      : [];
  });
}
