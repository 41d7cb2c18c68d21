// A failover run: the job starts, faults come and go, and every region must return to its own count.
import type { Faults } from "../faults/faults.ts";
import type { Played } from "../run.ts";
import type { World } from "../world/world.ts";
import { describeFacts, type Facts, factsOf } from "./facts.ts";
import { FailoverJudge } from "./judge.ts";
import { Operator } from "./operator.ts";
import { BEGIN_MS, type Scenario } from "./plan.ts";

const SAMPLE_MS = 50;
/** After healing. Stale votes could still start a failover during the least time. */
const CALM_LEAST_MS = 10_000;
const CALM_MOST_MS = 90_000;

export async function playFailover(world: World, faults: Faults, scenario: Scenario, calmMs: number): Promise<Played> {
  const { kernel } = world;
  const operator = new Operator(world, scenario);
  const judge = new FailoverJudge(world, scenario);
  const facts = () => factsOf(world, scenario, operator);
  const hasFailed = () => world.failures.length > 0;
  const isSettled = () => operator.pending === 0 && facts().every((it) => runsOwnCount(it, operator.registrations));
  const expectSettled = (when: string) => {
    if (!hasFailed() && !isSettled()) world.fail("own count", `${when}: ${describeFacts(facts())}`);
  };
  const watchUntil = async (untilMs: number, isDone = () => false) => {
    while (kernel.nowMs < untilMs && !hasFailed() && !isDone()) {
      await kernel.runUntil(kernel.nowMs + SAMPLE_MS, hasFailed);
      judge.judge(facts());
    }
  };
  await kernel.runUntil(BEGIN_MS - 1, hasFailed);
  expectSettled("before any fault");
  await watchUntil(calmMs);
  if (!hasFailed()) faults.heal();
  await watchUntil(calmMs + CALM_LEAST_MS);
  await watchUntil(calmMs + CALM_MOST_MS, isSettled);
  expectSettled("after healing");
  return { operations: operator.registrations, copiesBehindAtMs: [] };
}

function runsOwnCount({ own, placed, covers }: Facts, revision: number): boolean {
  return covers.length === 0 && placed.length === own && placed.every((it) => it.runs && it.revision === revision);
}
