// The job keeps its total of healthy instances while there is a way to.
import { type Facts, hasCanary, sum, totalOf } from "../facts.ts";
import { type History, NOTICE_MS, outdated, RECOVER_MS } from "../history.ts";

/** No failback, drain or move of counts stops a healthy instance that the total needs. */
export function* stop(history: History): Iterable<string> {
  for (const [before, region] of history.steps) {
    const { name, instances, placed, asked, own } = region;
    const stopped = instances.filter(
      (it) => it.isStopped && before.placed.some((was) => was.id === it.id && was.isHealthy),
    );
    if (stopped.length === 0 || placed.length >= before.placed.length) continue;
    const lately = history.of(name, NOTICE_MS);
    const movesCounts = (was: Facts) =>
      was.asked.write !== asked.write &&
      [...region.known].some(([other, it]) => it.own > (was.known.get(other)?.own ?? 0));
    const isAskedHere = asked.isStopped || lately.some((was) => was.own > own && !movesCounts(was));
    const isPromotion = lately.some(hasCanary);
    if (isAskedHere || isPromotion) continue;
    // A rolling update may have one instance down.
    const isUpdating =
      outdated(region) > 0 && placed.some((it) => !it.isHealthy && it.revision === asked.spec.revision);
    const replaced = placed.filter(({ id }) => !before.instances.some((was) => was.id === id)).length || +isUpdating;
    const left = replaced + sum(history.now, (it) => reliedOn(history, it, it === region));
    const total = Math.min(...lately.map(totalOf));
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
  if (awaitsPromotedFix(history) || awaitsRaisedCount(history)) return;
  for (const members of history.majorities()) {
    const reached = history.now.filter(({ name }) => members.some(({ reaches }) => reaches.includes(name)));
    const ownOf = ({ name }: Facts) => Math.min(...members.map(({ known }) => known.get(name)?.own ?? 0));
    const healthy = sum(reached, (it) => it.healthy);
    const kept = (it: Facts) => (reached.includes(it) ? Math.min(ownOf(it), capacityOf(it)) : 0);
    const isProved = reached.every(({ asked }) => asked.spec.flaw === "") && healthy > 0;
    const moves = (it: Facts) =>
      !reached.includes(it) || it.room === 0 || it.isDraining || (movesUnhealthy && isProved);
    const moved = sum(history.now.filter(moves), (it) => ownOf(it) - kept(it));
    const spare = sum(members, (it) => capacityOf(it) - kept(it));
    const expected = sum(reached, kept) + Math.min(moved, spare);
    if (healthy < expected) yield `${reached.map((it) => it.name)} run ${healthy} healthy, and could run ${expected}`;
  }
}

/** The instances of a bad revision stay until the operator promotes the canary that mends them. */
function awaitsPromotedFix(history: History): boolean {
  const runsBadRevision = (it: Facts) =>
    !history.isLost(it) &&
    it.placed.some(({ revision, isHealthy }) => !isHealthy && revision !== it.asked.spec.revision);
  return history.now.some(runsBadRevision) && history.now.some(hasCanary);
}

/** The instances that an update adds to a region wait for that region's turn. */
function awaitsRaisedCount(history: History): boolean {
  const waits = (it: Facts) => outdated(it) > 0 && history.of(it.name).some((was) => was.own < it.own);
  return history.now.some((it) => waits(it) && !history.isLost(it));
}

/** A deployment that has failed replaces nothing. */
function capacityOf({ isAble, hasFailedDeployment, room, healthy }: Facts): number {
  return isAble && !hasFailedDeployment ? room : healthy;
}
