// Checks that instances move between regions only for a valid reason, and only with a majority.
import { type Facts, isAmong } from "../facts.ts";
import { type History, NOTICE_MS, outdated, RECOVER_MS } from "../history.ts";
import type { Asked } from "../model.ts";

/**
 * A region's instances are taken over (the region is "covered") only if an operator has drained, failed or removed the
 * region, or after it has been down for `steppe_failover_after`.
 */
export function* takeover(history: History, groups: readonly History[]): Iterable<string> {
  const { afterMs, movesUnhealthy } = history.scenario;
  // An instance that missed its healthy deadline counts as unhealthy during its deployment, even if it has recovered. A
  // region that lacks a leader or a process may seem to the other regions to have too few healthy instances.
  const isShort = (it: Facts) => it.healthy < it.own || !it.isIntact || it.placed.some((one) => one.missedDeadline);
  for (const [before, region] of history.steps) {
    const { name, covers, placed } = region;
    const isDown = (it: Facts) => history.isLost(it, region) || (movesUnhealthy && isShort(it));
    for (const other of covers.filter((it) => !before.covers.includes(it))) {
      const isOrdered = history.hasLasted(other, 0, isOrderedOut);
      // A takeover applies to the whole job, so one task group that lacks healthy instances justifies it.
      if (!isOrdered && !groups.some((it) => it.hasLasted(other, afterMs, isDown)))
        yield `${name} covers ${other}, which has not been lost for ${afterMs} ms`;
    }
    // To keep the job's total, an instance beyond the region's own count may outlast a failback, or an update that
    // moves counts to another region. Replacing such an instance is not a takeover, so the region may return to any
    // number of instances that it recently had without a takeover.
    if (placed.length <= Math.max(before.placed.length, keptOf(before, region))) continue;
    const earlier = history.whileIntact(name, RECOVER_MS).slice(0, -1);
    const kept = earlier.filter((it) => it.covers.length === 0).map((it) => it.placed.length);
    const lately = history.of(name, NOTICE_MS);
    // Canaries explain extra instances, and so does having just run another region's instances, or a higher own count.
    const hasReason = lately.some((it) => it.covers.length > 0 || it.canaries.length > 0);
    if (!hasReason && placed.length > Math.max(...kept, ...lately.map(({ own }) => own)))
      yield `${name} starts extra instances, and covers no region`;
  }
}

export function isOrderedOut({ isDraining, isFailed }: Facts): boolean {
  return isDraining || isFailed;
}

function keptOf(before: Facts, { placed }: Facts): number {
  return placed.filter((it) => it.isRescheduled || isAmong(it, before.placed)).length;
}

/**
 * The job never fails back to a region that flaps, is unhealthy, has missed a registration or runs a reverted revision.
 */
export function* failback(history: History): Iterable<string> {
  for (const [before, region] of history.steps) {
    // Stopping the job ends its takeovers, which is not a failback.
    if (wasStopped(before, region)) continue;
    const { name, covers, asked } = region;
    // If `steppe_failback_after` has just changed, the region may have used either value.
    const failbackMs = Math.min(asked.spec.failbackMs, before.asked.spec.failbackMs);
    const isWell = (it: Facts) => {
      // Any healthy revision counts, because a failed or held update must not delay a failback.
      const good = it.placed.filter(({ seemsHealthy }) => seemsHealthy);
      // Unlike `hears`, `mayHear` includes contact with a region that is electing a leader: a follower server then
      // sends its status to the other regions, so it stays reachable.
      return it.mayHear.includes(name) && good.length >= it.own;
    };
    // A reverted revision is allowed if the operator has requested it again, by a later registration or a revert.
    const runsReverted = ({ isStopped, write, revertedFrom, spec }: Asked) =>
      !isStopped && write <= asked.write && revertedFrom === undefined && spec.revision === before.asked.revertedFrom;
    for (const other of before.covers.filter((it) => it !== name && !covers.includes(it))) {
      const lately = history.of(other, NOTICE_MS).map((it) => it.asked);
      // A region where the operator has purged the job, or that the job no longer names, needs no takeover any more.
      const isOwedNothing = (it: Facts) => it.asked.write > 0 || history.model.isGlobalStop(asked.write);
      const isPurged = history.hasLasted(other, 0, (it) => it.job === undefined && isOwedNothing(it));
      if (isPurged || !(other in asked.spec.counts)) continue;
      if (!history.hasLasted(other, failbackMs, isWell))
        yield `${name} fails back to ${other}, which has not been healthy for ${failbackMs} ms`;
      // Only an operator's revert prevents a failback. A rollback by `auto_revert` does not.
      else if (!before.asked.isRolledBack && lately.every(runsReverted))
        yield `${name} fails back to ${other}, which runs the revision that ${name} has reverted`;
      // Once the region `name` has reverted a registration, it stops replicating it, so `other` need not have it.
      else if (before.asked.revertedFrom === undefined && lately.every(({ write }) => write < before.asked.write))
        yield `${name} fails back to ${other}, which has an older registration`;
    }
  }
}

export function wasStopped(before: Facts, { asked, lastStop }: Facts): boolean {
  return asked.isStopped || before.asked.isStopped || lastStop !== before.lastStop;
}

/**
 * A region that cannot reach a majority of the regions neither takes over nor stops instances. After a drain, it may
 * return to the count that the operator has requested for it.
 */
export function* alone(history: History): Iterable<string> {
  for (const [before, region] of history.steps) {
    const { name, own, placed } = region;
    // Failed instances are counted, so that neither a crash nor its replacement looks like a change of the count.
    const [had = 0, has = 0] = [before, region].map(
      (it) => it.placed.length + it.instances.filter((one) => one.hasFailed).length,
    );
    const hasChanged = (has < had && placed.length < before.placed.length) || placed.length > Math.max(own, had);
    // Unlike `reaches`, `mayReach` includes a region that is electing a leader: a follower server then sends its status
    // to the other regions, so it still counts towards the majority.
    if (!hasChanged || history.of(name, NOTICE_MS).some((it) => it.mayReach.length >= history.majority)) continue;
    // Lost processes, failing tasks and updates change the instances without a failover decision. They exempt the
    // region from this check until `RECOVER_MS` after they end.
    const isBusy = (it: Facts) =>
      !it.isIntact || !it.isAble || it.job?.Version !== region.job?.Version || outdated(it) > 0;
    // A region that the operator has declared lost, as with `region fail`, counts towards the majority, although it is
    // unreachable.
    if (history.of(name, RECOVER_MS).some(isBusy) || history.now.some(({ isFailed }) => isFailed)) continue;
    yield `${name} went from ${before.placed.length} to ${placed.length} instances without a majority`;
  }
}
