// The job keeps its total of healthy instances while there is a way to.
import { droppersOf, type Facts, isAmong, ofRevision, sum } from "../facts.ts";
import { type History, NOTICE_MS, outdated, RECOVER_MS } from "../history.ts";
import { wasStopped } from "./covers.ts";
import { isTryingFlaw, lacksGoodRevision } from "./end.ts";

/** No failback, drain or move of counts stops a healthy instance that the total needs. */
export function* stop(history: History): Iterable<string> {
  for (const [before, region] of history.steps) {
    const { name, instances, placed, asked, own } = region;
    const healthy = before.placed.filter(({ isHealthy }) => isHealthy);
    const stopped = instances.filter((it) => it.isStopped && isAmong(it, healthy));
    const replaced = placed.filter((it) => !isAmong(it, before.instances)).length;
    if (placed.length >= before.placed.length || wasStopped(before, region)) continue;
    const lately = history.of(name, NOTICE_MS);
    const promoted = placed.filter((it) => lately.some(({ canaries }) => isAmong(it, canaries)));
    // A canary that was just promoted replaces one instance, and the update, whose `max_parallel` is 1, one more.
    const isUpdate = stopped.every(({ revision }) => revision !== asked.spec.revision);
    if (isUpdate && stopped.length <= promoted.length + Math.min(replaced, 1)) continue;
    const isLoweredSince = (was: Facts) => {
      const others = was.asked.write === asked.write ? [] : [...region.known];
      const moved = sum(others, ([other, { least }]) => Math.max(0, least - (was.known.get(other)?.most ?? 0)));
      return moved === 0 ? was.own > own : was.own - own - moved >= stopped.length - replaced;
    };
    if (history.model.rollbackTotal === 0 && lately.some(isLoweredSince)) continue;
    // A rolling update may have one instance down.
    const isUpdating = outdated(region) > 0 && ofRevision(placed, asked.spec.revision).some((it) => !it.isHealthy);
    const left = (replaced || +isUpdating) + sum(history.now, (it) => reliedOn(history, it, it === region));
    const total = Math.min(...[...lately, ...droppersOf(region, history.now)].map((it) => it.total));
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

/** While a member of a majority has room to spare, that majority and the regions that it reaches run the job's total. */
export function* total(history: History): Iterable<string> {
  const { now, scenario, stableForMs } = history;
  const { afterMs, minHealthyMs, movesUnhealthy, lacksFailover } = scenario;
  // Each region that cannot start its share keeps it for the failover time.
  const turns = 1 + now.filter((it) => !it.isAble && !history.isLost(it)).length;
  if (lacksFailover || stableForMs < turns * (afterMs + minHealthyMs) + RECOVER_MS) return;
  // What an update adds waits for its turn, unless a region is covered and a proved revision can stand in. A bad revision
  // keeps the instances that it is tried on until its progress deadline.
  const isCovering = now.some(({ covers }) => covers.length > 0);
  const isUndecided = (it: Facts) =>
    lacksGoodRevision(it, it.awaitsTurn || it.hasFailedDeployment) ||
    (it.awaitsTurn && !isCovering) ||
    (isTryingFlaw(it) && it.reaches.length > 0);
  if (now.some(isUndecided)) return;
  for (const members of history.majorities()) {
    const takers = members.filter(({ name }) => members.every(({ asked }) => name in asked.spec.counts));
    const reached = now.filter(({ name }) => members.some(({ reaches }) => reaches.includes(name)));
    const healthy = sum(reached, (it) => it.healthy);
    // A region that responds and has a node keeps what it cannot run, unless the job opts in and is healthy somewhere.
    const keeps = (it: Facts) =>
      reached.includes(it) && it.room > 0 && !it.isDraining && !(movesUnhealthy && healthy > 0);
    const hasSpare = (it: Facts) => it.isAble && it.room > it.healthy;
    const owed = sum(now, (it) =>
      Math.min(
        keeps(it) && !hasSpare(it) ? it.healthy : Infinity,
        ...members.map(({ known }) => known.get(it.name)?.least ?? 0),
      ),
    );
    if (healthy < owed && takers.some(hasSpare))
      yield `${reached.map((it) => it.name)} run ${healthy} healthy of ${owed}, and have room`;
  }
}
