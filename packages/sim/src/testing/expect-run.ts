import { readFileSync } from "node:fs";
import { expect } from "vitest";
import { type Plan, run } from "../run.ts";
import { type Parts, REAL_PARTS } from "../world/parts.ts";

/** Seeds tried until one catches a mutant. */
const SEEDS_MAX = 40;

export interface Mutant {
  /** In the place of the real ones. */
  readonly parts: Partial<Parts>;
  /** Any of these checks must fail. In a failover or singleton run, it must be the first to fail. */
  readonly caughtBy: readonly string[];
  readonly plan: (seed: number) => Plan;
  /** The seed that last caught the mutant. Later ones are still tried, once a change has moved it. Default: 1. */
  readonly firstSeed?: number;
}

/** Runs that once failed. Their plans are recorded, since a seed draws another plan whenever an episode or a command is added. */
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
  // Snapshots are made by the real `apply`, so a mutant's replica may fail to make one before anything else shows.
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
