// The job keeps its total of healthy instances while there is a way to.
import { type Facts, hasCanary, sum } from "../facts.ts";
import { type History, NOTICE_MS, outdated, RECOVER_MS } from "../history.ts";

/** No failback, drain or move of counts stops a healthy instance that the total needs. */
export function* stop(history: History): Iterable<string> {
  for (const [before, region] of history.steps) {
    const { name, instances, placed, asked, own } = region;
    const stopped = instances.filter(
      (it) => it.isStopped && before.placed.some((was) => was.id === it.id && was.isHealthy),
    );
    const replaced = placed.filter(({ id }) => !before.instances.some((was) => was.id === id)).length;
    if (stopped.length === 0 || placed.length >= before.placed.length) continue;
    // The job's `max_parallel` is 1. An update may take its step while unhealthy instances are stopped.
    if (stopped.length === 1 && replaced > 0 && stopped[0]?.revision !== asked.spec.revision) continue;
    const lately = history.of(name, NOTICE_MS);
    const isLoweredSince = (was: Facts) => {
      const others = was.asked.write === asked.write ? [] : [...region.known];
      const moved = sum(others, ([other, { least }]) => Math.max(0, least - (was.known.get(other)?.most ?? 0)));
      return moved === 0 ? was.own > own : was.own - own - moved >= stopped.length - replaced;
    };
    const isAskedHere = asked.isStopped || region.lastStop !== before.lastStop || lately.some(isLoweredSince);
    const isPromotion = lately.some(hasCanary);
    if (isAskedHere || isPromotion) continue;
    // A rolling update may have one instance down.
    const isUpdating =
      outdated(region) > 0 && placed.some((it) => !it.isHealthy && it.revision === asked.spec.revision);
    const left = (replaced || +isUpdating) + sum(history.now, (it) => reliedOn(history, it, it === region));
    // A registration that drops the region sets the job's total, but is never delivered to that region.
    const dropping = history.now.filter((it) => it.asked.write > asked.write && !(name in it.asked.spec.counts));
    const total = Math.min(...[...lately, ...dropping].map((it) => it.total));
    if (left < total) yield `${name} stopped healthy instances, which leaves ${left} of ${total}`;
  }
}

/** The instances that may be taken for healthy. One that another region has stopped is not, unless for an update. */
function reliedOn(history: History, { name, instances, asked }: Facts, isHere: boolean): number {
  const lately = history.of(name, NOTICE_MS).flatMap((it) => it.placed.filter(({ seemsHealthy }) => seemsHealthy));
  const ids = new Set(lately.map(({ id }) => id));
  const isExcused = (revision: number) => !isHere && (asked.isStopped || revision !== asked.spec.revision);
  for (const { id, isStopped, revision } of instances) if (isStopped && !isExcused(revision)) ids.delete(id);
  return ids.size;
}

/** A majority, with the regions that any of its members reaches, runs all that it has room for. */
export function* total(history: History): Iterable<string> {
  const { afterMs, minHealthyMs, movesUnhealthy } = history.scenario;
  // Each region that cannot start its share keeps it for the failover time.
  const turns = 1 + history.now.filter((it) => !it.isAble && !history.isLost(it)).length;
  if (history.stableForMs < turns * (afterMs + minHealthyMs) + RECOVER_MS) return;
  for (const members of history.majorities()) {
    const reached = history.now.filter(({ name }) => members.some(({ reaches }) => reaches.includes(name)));
    const ownOf = ({ name }: Facts) => Math.min(...members.map((it) => it.known.get(name)?.least ?? 0));
    const kept = (it: Facts) => (reached.includes(it) ? Math.min(ownOf(it), capacityOf(it)) : 0);
    const isDown = (it: Facts) => !reached.includes(it) || it.room === 0 || it.isDraining;
    const hasGoodVersion =
      members.every((it) => it.asked.spec.flaw === "" || it.hasFallback) && reached.some((it) => it.healthy > 0);
    const moves = (it: Facts) => isDown(it) || (movesUnhealthy && hasGoodVersion);
    const moved = sum(history.now.filter(moves), (it) => ownOf(it) - kept(it));
    const takers = members.filter(({ name }) => members.every(({ asked }) => name in asked.spec.counts));
    const spare = sum(takers, (it) => capacityOf(it) - kept(it));
    const possible = sum(reached, kept) + Math.min(moved, spare);
    const healthy = sum(reached, (it) => it.healthy + onTrial(it));
    if (healthy >= possible) continue;
    const isCovering = history.now.some((it) => isDown(it) && ownOf(it) > 0) && members.every((it) => it.hasFallback);
    const unmoved = sum(history.now, (it) => ownOf(it) - kept(it)) - moved;
    const owed = isCovering ? [] : members.map((it) => totalBeforeUpdate(history, it) - unmoved);
    const expected = Math.min(possible, ...owed);
    if (healthy < expected) yield `${reached.map((it) => it.name)} run ${healthy} healthy, and could run ${expected}`;
  }
}

/** The instances that an update adds to the job start as their regions get their turns, unless a region is down. */
function totalBeforeUpdate(history: History, { name }: Facts): number {
  const waits = (it: Facts) => it.awaitsTurn || (it.hasFailedDeployment && !it.hasFallback);
  const waitsSince = history.now.filter(waits).map(({ deployedWrite }) => deployedWrite);
  if (waitsSince.length === 0) return Infinity;
  const since = Math.min(...waitsSince);
  return Math.min(...history.of(name).map((it) => (it.asked.write >= since ? it.total : Infinity)));
}

/** A region gives instances to the revision that it tries in its turn. If that fails, they stay for the operator to look at. */
function onTrial({ instances, asked, hasFailedDeployment }: Facts): number {
  if (asked.spec.flaw === "" && !hasFailedDeployment) return 0;
  const tried = instances.filter((it) => it.revision === asked.spec.revision && !it.isCanary);
  return tried.filter((it) => (it.isPlaced && !it.isHealthy) || it.hasFailed).length;
}

function capacityOf(region: Facts): number {
  return region.isAble ? region.room : region.healthy;
}
