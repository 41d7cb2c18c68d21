// A failover run: the job starts, faults and commands come and go, and every region must end with what is asked of it.
import type { Faults } from "../faults/faults.ts";
import type { Played } from "../run.ts";
import type { World } from "../world/world.ts";
import { alone, failback, takeover } from "./checks/covers.ts";
import { regionalJob, restart, version } from "./checks/regional.ts";
import { watchStatus } from "./checks/status.ts";
import { stop, total } from "./checks/total.ts";
import { multiply, rollout, spread, stable } from "./checks/versions.ts";
import { describeFacts, type Facts, factsOf, isDropped } from "./facts.ts";
import { History, outdated, SAMPLE_MS } from "./history.ts";
import { Model } from "./model.ts";
import { Operator } from "./operator.ts";
import { BEGIN_MS, mayHaveSideGroup, type Scenario } from "./plan.ts";

/** Each yields what is wrong with the newest sample. */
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
  stop,
  total,
};
const SIDE_CHECKS = { restart, stop, total };

/** After healing. Stale votes could still start a failover during the least time. */
const CALM_LEAST_MS = 10_000;
const CALM_MOST_MS = 180_000;
const TEND_MS = 2000;
const REPAIRS_MAX = 2;

export async function playFailover(world: World, faults: Faults, scenario: Scenario, calmMs: number): Promise<Played> {
  const { kernel } = world;
  const model = new Model(world, scenario);
  const operator = new Operator(world, scenario, model);
  const history = new History(scenario, model);
  const side = new History(scenario, model);
  const groups = mayHaveSideGroup(scenario) ? [history, side] : [history];
  const hasFailed = () => world.failures.length > 0;
  const isSettled = () => operator.pending === 0 && isAsAsked(history) && side.now.every(runsOwnCount);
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
      if (text !== shown) world.tell(text);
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
  await watchUntil(calmMs);
  if (!hasFailed()) faults.heal();
  await watchUntil(calmMs + CALM_LEAST_MS);
  let revisionsMax = operator.revisions + REPAIRS_MAX;
  while (!hasFailed() && !isSettled() && kernel.nowMs < calmMs + CALM_MOST_MS) {
    const give = (kind: "promote" | "update", { name }: Facts) =>
      operator.give({ kind, region: name, atMs: kernel.nowMs });
    for (const region of history.now.filter(awaitsPromotion)) give("promote", region);
    const broken = history.now.find((it) => needsRepair(it, history));
    // Regions that do not share a registration order their writes by their clocks.
    const isQuiet = history.stableForMs > TEND_MS && model.ageOf(newestWrite(history.now)) > 2 * world.options.skewMs;
    if (broken && operator.pending === 0 && isQuiet) {
      // No repair in another region reaches a dropped one, so its own repair does not count.
      if (isDropped(broken, history.now)) revisionsMax += 1;
      if (operator.revisions < revisionsMax) give("update", broken);
    }
    await watchUntil(kernel.nowMs + TEND_MS);
  }
  expectSettled("after healing");
  return { operations: model.commands, copiesBehindAtMs: [] };
}

function isAsAsked(history: History): boolean {
  const { now } = history;
  const isDone = (it: Facts) => it.covers.length === 0 && runsOwnCount(it) && !awaitsWrite(it, history);
  return now.some(({ asked }) => asked.write > 0) && now.every(isDone);
}

/** A region that has reverted the newest write passes on only the version before, and only to a region that has none. */
function awaitsWrite({ name, asked }: Facts, { now: all, model }: History): boolean {
  const newest = newestWrite(all);
  if (asked.write === 0 && model.isGlobalStop(newest)) return false;
  const senders = all.filter((it) => it.asked.write === newest && !it.asked.isStopped && name in it.asked.spec.counts);
  const lacksVersion = asked.write === 0 || asked.isStoppedGlobally;
  return asked.write < newest && senders.some((it) => lacksVersion || it.asked.revertedFrom === undefined);
}

function newestWrite(all: readonly Facts[]): number {
  return Math.max(...all.map((it) => it.asked.write));
}

function awaitsPromotion({ instances }: Facts): boolean {
  return instances.some((it) => it.isCanary && it.isPlaced && it.isHealthy);
}

/** Only a new revision ends these. */
function needsRepair(region: Facts, history: History): boolean {
  const all = history.now;
  const { write, spec, isStopped } = region.asked;
  // A second revert does not undo the first.
  const isReverted = all.some(
    ({ name, asked }) =>
      asked.revertedFrom !== undefined &&
      history.of(name).some(({ asked: was }) => was.write === asked.write && was.revertedFrom === spec.revision),
  );
  const isHeld = !region.hasLeftRollout && all.some(({ hasLeftRollout }) => hasLeftRollout) && outdated(region) > 0;
  // The others have given up its version for one that they have reverted since, or that does not name the region.
  const isLeftBehind =
    region.awaitsTurn && all.some(({ asked }) => asked.write > write) && !awaitsWrite(region, history);
  return region.hasFailedDeployment || (!isStopped && (spec.flaw !== "" || isReverted || isHeld || isLeftBehind));
}

function runsOwnCount(region: Facts): boolean {
  return region.placed.length === region.own && region.healthy === region.own && outdated(region) === 0;
}
