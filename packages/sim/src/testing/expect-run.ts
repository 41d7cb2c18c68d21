import { readFileSync } from "node:fs";
import { expect } from "vitest";
import { type Plan, run } from "../run.ts";
import { type Parts, REAL_PARTS } from "../world/parts.ts";

/** The maximum number of seeds tried to catch a mutant. */
const SEEDS_MAX = 40;

export interface Mutant {
  /** The broken parts that replace the real parts. */
  readonly parts: Partial<Parts>;
  /** One of these checks must fail. In a failover or singleton run, that check must be the first to fail. */
  readonly caughtBy: readonly string[];
  readonly plan: (seed: number) => Plan;
  /** The seed that last caught the mutant. Later seeds are tried if it no longer does. Default: 1. */
  readonly firstSeed?: number;
}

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

export async function expectNoFailure(plan: Plan): Promise<void> {
  expect((await run(plan)).failures, `seed ${plan.seed} on the real code`).toEqual([]);
}

/** A seed must fail with the mutant. As a control, that same seed must pass on the real code. */
export async function expectCaught({ parts, caughtBy, plan, firstSeed = 1 }: Mutant): Promise<void> {
  // Other failures do not end the search: snapshots use the real `apply`, so a mutant may fail on a snapshot first.
  const others: string[] = [];
  for (let seed = firstSeed; seed < firstSeed + SEEDS_MAX; seed++) {
    const { failures } = await run(plan(seed), { parts: { ...REAL_PARTS, ...parts } });
    const { failover, singleton } = plan(seed);
    const counted = (failover ?? singleton) ? failures.slice(0, 1) : failures;
    if (counted.some(({ check }) => caughtBy.includes(check))) return expectNoFailure(plan(seed));
    others.push(...failures.map(({ check, text }) => `seed ${seed}, ${check}: ${text}`));
  }
  expect.unreachable(`none of ${SEEDS_MAX} seeds noticed as it should: ${others.join("\n")}`);
}
