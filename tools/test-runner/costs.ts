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

/** CPU seconds. A step counts against the first budget whose name is in its command. */
export const BUDGETS: Readonly<Record<string, number>> = {
  "test/docker/": 800,
  "test/servers/": 480,
  "test/manual/": 410,
  "packages/sim/": 400,
  "npm test": 360,
  "test/chaos/": 310,
  "test/install/": 240,
  "test/nomad-parity/": 240,
  "test/upgrade/": 200,
  "test/local-cluster/": 170,
  "test/ui/": 160,
  "test/failover/": 130,
  "test/regions/": 120,
  "test/node-agents/": 110,
  "test/cli/": 90,
  // Together: the other directories, the other packages, and the steps before the tests.
  "test/": 200,
  "packages/": 190,
  "": 90,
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
  const spent = Map.groupBy(
    Object.entries(costs),
    ([step]) => Object.keys(budgets).find((it) => step.includes(it)) ?? "",
  );
  return [...spent].flatMap(([name, steps]) => {
    const cpuSeconds = steps.reduce((sum, [, cost]) => sum + cost.cpuSeconds, 0);
    const budget = budgets[name] ?? 0;
    return cpuSeconds > budget
      ? `${name || "the rest"} took ${cpuSeconds} s of CPU time; its budget is ${budget} s`
      : [];
  });
}
