// The judges judged: each deliberate bug must be found.
import { expect, test } from "vitest";
import { run } from "../run.ts";
import { MUTANTS } from "./mutants.ts";

/** Seeds tried until one finds it. */
const SEEDS_MAX = 40;

test.each(MUTANTS)("simulator, where $name, notices", { timeout: 1_200_000 }, async ({ parts, caughtBy, plan }) => {
  // Snapshots are made by the real `apply`, so that a replica of another one may fail to make one before anything else
  // shows.
  const others: string[] = [];
  for (let seed = 1; seed <= SEEDS_MAX; seed++) {
    const { failures } = await run(plan(seed), { parts });
    if (failures.some(({ check }) => caughtBy.includes(check))) return;
    others.push(...failures.map(({ check, text }) => `seed ${seed}, ${check}: ${text}`));
  }
  expect.unreachable(`none of ${SEEDS_MAX} seeds noticed as it should: ${others.join("\n")}`);
});
