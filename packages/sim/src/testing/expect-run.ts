import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { type Plan, type RunResult, run } from "../run.ts";
import { describeReached, type Simulation, unreached } from "../situations.ts";

/**
 * Reads the plans (the exact faults and commands) of runs that once failed. A seed is not enough: the plan that it
 * generates changes whenever the simulator gains a kind of fault or command.
 */
export function recordedRuns(file: URL): { name: string; plan: Plan }[] {
  return readFileSync(file, "utf8")
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line));
}

const results = new Map<string, RunResult>();

/** A plan determines its run on the real code, so the tests of one process play each plan once. */
export async function resultOf(plan: Plan): Promise<RunResult> {
  const key = JSON.stringify(plan);
  const result = results.get(key) ?? (await run(plan));
  results.set(key, result);
  return result;
}

export async function expectNoFailure(plan: Plan): Promise<void> {
  expect((await resultOf(plan)).failures, `seed ${plan.seed} on the real code`).toEqual([]);
}

/** Declares a test for each plan, and a last one that their runs reach every situation of the simulation. */
export function testBatch(simulation: Simulation, plans: readonly (readonly [name: string, plan: Plan])[]): void {
  for (const [name, plan] of plans)
    test(`simulator: ${name}`, async () => expect((await resultOf(plan)).failures).toEqual([]));
  test(`simulator: these ${simulation} runs reach every situation`, async () => {
    const runs: RunResult["reached"][] = [];
    for (const [, plan] of plans) runs.push((await resultOf(plan)).reached);
    process.stdout.write(`${describeReached(simulation, runs)}\n`);
    expect(unreached(simulation, runs)).toEqual([]);
  });
}
