// What each step of the gate cost in a recorded run, and what it may cost. The processors are the gate's limit.
//
// A step's CPU time includes its processes and its Docker engine. Linux omits the processes that die with a container,
// so the figures of test/docker are too low.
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
  "test/docker/": 600,
  "test/servers/": 400,
  "test/manual/": 340,
  "packages/sim/": 250,
  "npm test": 310,
  "test/chaos/": 260,
  "test/install/": 150,
  "test/nomad-parity/": 160,
  "test/upgrade/": 160,
  "test/local-cluster/": 150,
  "test/ui/": 100,
  "test/failover/": 120,
  "test/regions/": 100,
  "test/node-agents/": 85,
  "test/cli/": 90,
  // Together: the other directories, the other packages, and the steps that run no tests.
  "test/": 165,
  "packages/": 210,
  "": 80,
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
