// Counts move only for a reason, and only where a majority can see it.
import { type Facts, isAmong } from "../facts.ts";
import { type History, NOTICE_MS, outdated, RECOVER_MS } from "../history.ts";
import type { Asked } from "../model.ts";

/** One bad link or a short cut moves nothing. */
export function* takeover(history: History, groups: readonly History[]): Iterable<string> {
  const { afterMs, movesUnhealthy } = history.scenario;
  const isShort = (it: Facts) => it.healthy < it.own || !it.isIntact || it.placed.some((one) => one.missedDeadline);
  for (const [before, region] of history.steps) {
    const { name, covers, placed } = region;
    const isDown = (it: Facts) => history.isLost(it, region) || (movesUnhealthy && isShort(it));
    for (const other of covers.filter((it) => !before.covers.includes(it))) {
      const isOrdered = history.hasLasted(other, 0, isOrderedOut);
      // Another region's vote is timed by its servers' wall clocks, and looks older by as much as those differ.
      const isEarlyByClocks =
        history.now.some((it) => it.hasSeveralClocks && it.name !== name && it.name !== other) &&
        history.hasLasted(other, 0, isDown) &&
        history.hasLasted(other, afterMs, ({ reaches }) => !reaches.includes(name));
      // A cover is for the whole job, so one short group is enough.
      if (!isOrdered && !isEarlyByClocks && !groups.some((it) => it.hasLasted(other, afterMs, isDown)))
        yield `${name} covers ${other}, which has not been lost for ${afterMs} ms`;
    }
    // An instance that is kept for the total, after a failback or a move of counts, is replaced like any other.
    if (placed.length <= Math.max(before.placed.length, keptOf(before, region))) continue;
    const earlier = history.whileIntact(name, RECOVER_MS).slice(0, -1);
    const kept = earlier.filter((it) => it.covers.length === 0).map((it) => it.placed.length);
    const lately = history.of(name, NOTICE_MS);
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

/** A region that flaps, is unhealthy, is behind or runs a reverted revision gets nothing back. */
export function* failback(history: History): Iterable<string> {
  for (const [before, region] of history.steps) {
    if (wasStopped(before, region)) continue;
    const { name, covers, asked } = region;
    const failbackMs = Math.min(asked.spec.failbackMs, before.asked.spec.failbackMs);
    const isWell = (it: Facts) => {
      const good = it.placed.filter(({ seemsHealthy }) => seemsHealthy);
      return it.mayHear.includes(name) && good.length >= it.own;
    };
    // The operator may have asked for the revision again, by a later registration or by a revert to it.
    const runsReverted = ({ isStopped, write, revertedFrom, spec }: Asked) =>
      !isStopped && write <= asked.write && revertedFrom === undefined && spec.revision === before.asked.revertedFrom;
    for (const other of before.covers.filter((it) => it !== name && !covers.includes(it))) {
      const lately = history.of(other, NOTICE_MS).map((it) => it.asked);
      // A region where the operator has purged the job, or that the job no longer names, has no count left to cover.
      const isOwedNothing = (it: Facts) => it.asked.write > 0 || history.model.isGlobalStop(asked.write);
      const isPurged = history.hasLasted(other, 0, (it) => it.job === undefined && isOwedNothing(it));
      if (isPurged || !(other in asked.spec.counts)) continue;
      if (!history.hasLasted(other, failbackMs, isWell))
        yield `${name} fails back to ${other}, which has not been healthy for ${failbackMs} ms`;
      else if (!before.asked.isRolledBack && lately.every(runsReverted))
        yield `${name} fails back to ${other}, which runs the revision that ${name} has reverted`;
      else if (before.asked.revertedFrom === undefined && lately.every(({ write }) => write < before.asked.write))
        yield `${name} fails back to ${other}, which has an older registration`;
    }
  }
}

export function wasStopped(before: Facts, { asked, lastStop }: Facts): boolean {
  return asked.isStopped || before.asked.isStopped || lastStop !== before.lastStop;
}

/** Without a majority a region changes nothing. It may end its own drain, and so return to its own count. */
export function* alone(history: History): Iterable<string> {
  for (const [before, region] of history.steps) {
    const { name, own, placed } = region;
    // An instance that fails is still wanted, and its replacement is no new one.
    const [had = 0, has = 0] = [before, region].map(
      (it) => it.placed.length + it.instances.filter((one) => one.hasFailed).length,
    );
    const hasChanged = (has < had && placed.length < before.placed.length) || placed.length > Math.max(own, had);
    if (!hasChanged || history.of(name, NOTICE_MS).some((it) => it.mayReach.length >= history.majority)) continue;
    const isBusy = (it: Facts) =>
      !it.isIntact || !it.isAble || it.job?.Version !== region.job?.Version || outdated(it) > 0;
    if (history.of(name, RECOVER_MS).some(isBusy) || history.now.some(({ isFailed }) => isFailed)) continue;
    yield `${name} went from ${before.placed.length} to ${placed.length} instances without a majority`;
  }
}
