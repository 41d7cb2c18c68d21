// The judges judged: each deliberate bug must be found.
import { expect, test } from "vitest";
import { run } from "../run.ts";
import { earlyElections, lateAnswers, MUTANTS, type Mutant } from "./mutants.ts";

/** Seeds tried until one finds it. */
const SEEDS_MAX = 40;
const SLOW = { tags: ["slow"] };

/** One for each promise in docs/architecture.md that has a mutant, and for the lease, garbage collection, failover and singletons. */
const IN_THE_GATE = [
  "a write is acknowledged before it is appended",
  "a replica applies other bytes than the log's",
  "plans are not checked",
  "a consistent read is stale",
  "a leader is trusted without read leases",
  "a wake-up of blocking queries is lost",
  "fencing is ignored",
  "a stopped allocation outlives its node",
  "failover needs no majority",
  "no region waits for a singleton's lease",
  "a minority grants a lease",
  "a wiped voter counts at once",
  "a node counts its lease from the response",
  "a node ignores its deadline",
];

test("the gate's mutants exist", () => {
  expect(MUTANTS.map(({ name }) => name)).toEqual(expect.arrayContaining(IN_THE_GATE));
});

test.each([1, 2, 3])(
  "simulator: under read leases, early elections leave no read stale, seed %i",
  SLOW,
  async (seed) => {
    expect((await run(earlyElections(seed))).failures).toEqual([]);
  },
);

test.each([1, 2, 3])("simulator: in an outside NATS, late answers leave no read stale, seed %i", SLOW, async (seed) => {
  expect((await run(lateAnswers(seed))).failures).toEqual([]);
});

for (const mutant of MUTANTS) {
  const options = IN_THE_GATE.includes(mutant.name) ? {} : { tags: ["slow"] };
  test(`simulator, where ${mutant.name}, notices`, { ...options }, () => expectCaught(mutant));
}

async function expectCaught({ parts, caughtBy, plan }: Mutant): Promise<void> {
  // Snapshots are made by the real `apply`, so that a replica of another one may fail to make one before anything else
  // shows.
  const others: string[] = [];
  for (let seed = 1; seed <= SEEDS_MAX; seed++) {
    const { failures } = await run(plan(seed), { parts });
    if (failures.some(({ check }) => caughtBy.includes(check))) return;
    others.push(...failures.map(({ check, text }) => `seed ${seed}, ${check}: ${text}`));
  }
  expect.unreachable(`none of ${SEEDS_MAX} seeds noticed as it should: ${others.join("\n")}`);
}
