// Checks that the job keeps its total of healthy instances whenever that is possible.
import { droppersOf, type Facts, type Instance, isAmong, ofRevision, sum } from "../facts.ts";
import { type History, NOTICE_MS, outdated, RECOVER_MS } from "../history.ts";
import { wasStopped } from "./covers.ts";
import { isTryingFlaw, lacksGoodRevision } from "./end.ts";

/**
 * No failback, drain, or update that moves counts between regions stops a healthy instance that the job needs to keep
 * its total count.
 */
export function* stop(history: History): Iterable<string> {
  for (const [before, region] of history.steps) {
    const { name, instances, placed, asked, own } = region;
    const healthy = before.placed.filter(({ isHealthy }) => isHealthy);
    const stopped = instances.filter((it) => it.isStopped && isAmong(it, healthy));
    const replaced = placed.filter((it) => !isAmong(it, before.instances)).length;
    // One-for-one replacements are left to the `restart` check, and an operator may stop the job.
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
    // Stops are allowed if the operator has lowered the count, as opposed to moving it to another region. That does not
    // apply after a rollback (`rollbackTotal` above 0), which must not lower the total.
    if (region.rollbackTotal === 0 && lately.some(isLoweredSince)) continue;
    // A rolling update may have one instance down.
    const isUpdating = outdated(region) > 0 && ofRevision(placed, asked.spec.revision).some((it) => !it.isHealthy);
    const left = (replaced || +isUpdating) + sum(history.now, (it) => reliedOn(history, it, it === region));
    // Uses the lowest recent total. A region never receives the registration that drops it from the job, so it is
    // judged by the job's new total, as the other regions know it.
    const total = Math.min(...[...lately, ...droppersOf(region, history.now)].map((it) => it.total));
    if (left < total) yield `${name} stopped healthy instances, which leaves ${left} of ${total}`;
  }
}

/**
 * Counts the instances in the region `name` that a region which is stopping instances may assume to be healthy.
 * `isHere`: the two are the same region.
 */
function reliedOn(history: History, { name, instances }: Facts, isHere: boolean): number {
  const lately = history.of(name, NOTICE_MS);
  const ids = new Set(lately.flatMap((it) => it.placed.filter(({ seemsHealthy }) => seemsHealthy)).map(({ id }) => id));
  // The region `name` updates its instances, or stops the job, without coordinating with other regions. So another
  // region may still rely on the instances that `name` has stopped for those reasons, even if a rollback or a start has
  // since brought their revision back.
  const isExcused = ({ id, revision }: Instance) =>
    lately.some(
      ({ asked, instances }) =>
        (asked.isStopped || revision !== asked.spec.revision) && instances.some((it) => it.id === id && it.isStopped),
    );
  for (const it of instances) if (it.isStopped && (isHere || !isExcused(it))) ids.delete(it.id);
  return ids.size;
}

/**
 * If a majority of the regions reach each other and one of them has spare capacity, they and the regions that they
 * reach must together run the job's total count, with the exceptions that the comments below give.
 */
export function* total(history: History): Iterable<string> {
  const { now, scenario, stableForMs } = history;
  const { afterMs, minHealthyMs, movesUnhealthy, lacksFailover } = scenario;
  // Each region that cannot start its share of a lost region's instances extends the wait by the failover time and
  // `min_healthy_time`, because only then does the share pass to another region.
  const turns = 1 + now.filter((it) => !it.isAble && !history.isLost(it)).length;
  if (lacksFailover || stableForMs < turns * (afterMs + minHealthyMs) + RECOVER_MS) return;
  const isCovering = now.some(({ covers }) => covers.length > 0);
  const isUndecided = (it: Facts) =>
    // The region has no revision of the job that it may start and that could become healthy.
    lacksGoodRevision(it, it.awaitsTurn || it.hasFailedDeployment) ||
    // Instances that an update adds wait for their region's turn in the rollout. During a takeover they do not wait,
    // but start with a revision that has already been healthy.
    (it.awaitsTurn && !isCovering) ||
    // A bad revision occupies the instances that it is tried on until its progress deadline.
    (isTryingFlaw(it) && it.reaches.length > 0);
  if (now.some(isUndecided)) return;
  for (const members of history.majorities()) {
    // A region that the job has dropped takes nothing over.
    const takers = members.filter(({ name }) => members.every(({ asked }) => name in asked.spec.counts));
    const reached = now.filter(({ name }) => members.some(({ reaches }) => reaches.includes(name)));
    const healthy = sum(reached, (it) => it.healthy);
    // If a reachable region has a node, the instances that it lacks move to other regions only if the job sets
    // `steppe_failover_unhealthy` and is healthy somewhere.
    const keeps = (it: Facts) =>
      reached.includes(it) && it.room > 0 && !it.isDraining && !(movesUnhealthy && healthy > 0);
    const hasSpare = (it: Facts) => it.isAble && it.room > it.healthy;
    const owed = sum(now, (it) =>
      Math.min(
        keeps(it) && !hasSpare(it) ? it.healthy : Infinity,
        // A region of the majority cannot tell which of the operator's changes an unreachable region has applied, so
        // only the lowest possible count is required.
        ...members.map(({ known }) => known.get(it.name)?.least ?? 0),
      ),
    );
    if (healthy < owed && takers.some(hasSpare))
      yield `${reached.map((it) => it.name)} run ${healthy} healthy of ${owed}, and have room`;
  }
}
