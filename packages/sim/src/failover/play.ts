// Plays one simulation of a multiregion job: starts the job, applies faults and operator commands, and checks that
// every region ends as requested.
//
// The checks in `checks/` compare each region with the true state of the simulated links, processes and tasks, and with
// a model of what the operator has asked of it. They never read the regions' reports, votes or health verdicts. The
// simulation does not cover regions on different releases, or groups that compete for capacity.

import { hasUpdate } from "../checks/same-end.ts";
import type { Faults } from "../faults/faults.ts";
import type { Played } from "../run.ts";
import type { World } from "../world/world.ts";
import { alone, failback, takeover } from "./checks/covers.ts";
import { awaitsPromotion, endOf, isAsAsked, shortfallOf } from "./checks/end.ts";
import { regionalJob, restart, version } from "./checks/regional.ts";
import { multiply, spread, stable } from "./checks/spread.ts";
import { watchStatus } from "./checks/status.ts";
import { stop, total } from "./checks/total.ts";
import { rollback, rollout } from "./checks/turns.ts";
import { describeFacts, factsOf } from "./facts.ts";
import { History, SAMPLE_MS } from "./history.ts";
import { Model } from "./model.ts";
import { Operator } from "./operator.ts";
import { BEGIN_MS, mayHaveSideGroup, type Scenario } from "./plan.ts";

/** Each check yields the violations in the newest sample of the regions' state. */
const CHECKS = {
  "regional job": regionalJob,
  version,
  restart,
  takeover,
  failback,
  alone,
  spread,
  stable,
  multiply,
  rollout,
  rollback,
  stop,
  total,
};
const SIDE_CHECKS = { restart, stop, total };

/**
 * The minimum time to keep checking after the faults end, because regions may still report another as unreachable, and
 * so start a failover.
 */
const CALM_LEAST_MS = 10_000;
/** The time limit for settling. With `fail_local`, five regions can each wait out a progress deadline. */
const CALM_MOST_MS = 360_000;
const TEND_MS = 2000;

export async function playFailover(world: World, faults: Faults, scenario: Scenario, calmMs: number): Promise<Played> {
  const { kernel } = world;
  const model = new Model(world, scenario);
  const operator = new Operator(world, scenario, model);
  const history = new History(scenario, model);
  const side = new History(scenario, model);
  const groups = mayHaveSideGroup(scenario) ? [history, side] : [history];
  const hasFailed = () => world.failures.length > 0;
  const isSettled = () => operator.pending === 0 && groups.every((it) => isAsAsked(it, it === side));
  let shown = "";
  const expectSettled = (when: string) => {
    if (!hasFailed() && !isSettled()) world.fail("own count", `${when}: ${shown}`);
  };
  const judgeResponses = watchStatus(world, groups, BEGIN_MS);
  const watchUntil = async (untilMs: number, isChecked = true) => {
    while (kernel.nowMs < untilMs && !hasFailed()) {
      await kernel.runUntil(kernel.nowMs + SAMPLE_MS, hasFailed);
      history.add(factsOf(world, operator, history.now, "main"));
      if (groups.includes(side)) side.add(factsOf(world, operator, side.now, "side"));
      const hasSide = side.now.some(({ own, placed }) => own + placed.length > 0);
      const text = `${describeFacts(history.now)}${hasSide ? `; side group: ${describeFacts(side.now)}` : ""}`;
      if (text !== shown) world.addTrace(text);
      shown = text;
      judgeResponses();
      for (const [name, check] of Object.entries(isChecked ? CHECKS : {}))
        for (const wrong of check(history, groups)) world.fail(name, wrong);
      for (const [name, check] of Object.entries(isChecked && hasSide ? SIDE_CHECKS : {}))
        for (const wrong of check(side)) world.fail(name, `side group: ${wrong}`);
    }
  };
  await watchUntil(BEGIN_MS - SAMPLE_MS, false);
  expectSettled("before any fault");
  await watchUntil(calmMs - SAMPLE_MS);
  const during = groups.map(shortfallOf).join("; ");
  await watchUntil(calmMs);
  if (!hasFailed()) faults.heal();
  await watchUntil(calmMs + CALM_LEAST_MS);
  const isCompared = hasUpdate(scenario);
  while (!hasFailed() && !isSettled() && kernel.nowMs < calmMs + CALM_MOST_MS) {
    const waiting = groups.flatMap(({ now }) => now.filter(awaitsPromotion)).map(({ name }) => name);
    for (const name of isCompared ? [] : new Set(waiting))
      operator.give({ kind: "promote", region: name, atMs: kernel.nowMs });
    await watchUntil(kernel.nowMs + TEND_MS);
  }
  // The scenarios in `AFTER_UPDATE` leave their canaries unpromoted. The `same end` check judges them instead, by
  // comparing with a run that omits the job update.
  if (!isCompared) expectSettled("after healing");
  return { operations: model.commands, copiesBehindAtMs: [], ends: [during, groups.map(endOf).join("; ")] };
}
