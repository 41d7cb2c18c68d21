// The state in which a failover run must end. It must be reached even though the simulated operator leaves a bad update
// in place.
import { type Facts, sum } from "../facts.ts";
import { type History, outdated } from "../history.ts";

/**
 * The `own count` check: every region runs its own count, healthy. After an abandoned update, an earlier revision may
 * provide that count.
 *
 * Two known false alarms. A region's only version may be too large for its nodes: the rollout then rightly waits for a
 * node. And `hasFallback` counts a proved (once healthy) revision that the operator has reverted, which no region may
 * start.
 */
export function isAsAsked(history: History, isSide: boolean): boolean {
  const { now } = history;
  if (now.some((it) => awaitsWrite(it, history)) || newestWrite(now) === 0) return false;
  const isGivenUp = now.some((it) => hasGivenUp(it) || it.asked.write < newestWrite(now));
  const isHalted = (it: Facts) => isGivenUp && ["pending", "blocked", "failed"].includes(it.deployment?.Status ?? "");
  const hasNoGoodRevision = (it: Facts) => lacksGoodRevision(it, isHalted(it));
  // Extra instances are allowed in three cases. Other regions keep running the instances of a region without a revision
  // that could become healthy, and of a region whose revision the operator has reverted elsewhere. And a task group
  // that an update removes keeps running while that rollout is halted.
  const mayExceed = now.some(
    (it) => hasNoGoodRevision(it) || wasRevertedByHand(it, history) || (isSide && isHalted(it)),
  );
  const isExact = (it: Facts) => it.covers.length === 0 && it.placed.length === it.own;
  return now.every(
    (it) =>
      // Exempt: the region has no revision that could become healthy.
      hasNoGoodRevision(it) ||
      (it.healthy >= it.own && (mayExceed || isExact(it)) && (isHalted(it) || outdated(it) === 0)),
  );
}

/**
 * Whether the region has no revision that could become healthy. `isHalted`: the rollout does not let the region start
 * its newest revision.
 */
export function lacksGoodRevision({ hasFallback, asked }: Facts, isHalted: boolean): boolean {
  return !hasFallback && (asked.spec.flaw !== "" || isHalted);
}

/**
 * Whether the region is deploying a revision whose tasks fail or fit no node. The region's turn in the rollout then
 * lasts until the progress deadline.
 */
export function isTryingFlaw({ asked, deployment }: Facts): boolean {
  return asked.spec.flaw !== "" && deployment?.Status === "running";
}

export function hasGivenUp({ hasFailedDeployment, hasLeftRollout, asked }: Facts): boolean {
  return hasFailedDeployment || hasLeftRollout || asked.revertedFrom !== undefined;
}

export function awaitsPromotion({ canaries }: Facts): boolean {
  return canaries.some(({ isHealthy }) => isHealthy);
}

/**
 * Describes how many of the job's instances are healthy. The number is capped at the job's total, because more may run
 * while a region is partitioned.
 */
export function shortfallOf(history: History): string {
  const total = sum(history.now, ({ name }) => history.of(name)[0]?.own ?? 0);
  return `${Math.min(provedIn(history.now), total)} of ${total} healthy on a proved revision`;
}

export function endOf({ now }: History): string {
  const [placed, covers] = [sum(now, (it) => it.placed.length), sum(now, (it) => it.covers.length)];
  return `${placed} placed, ${provedIn(now)} healthy on a proved revision, ${covers} covers`;
}

/**
 * Counts the healthy instances of the revisions that some region has marked stable or proved (deployed healthy in any
 * region). Includes the instances that passed their deployment's health check, because they keep running even if the
 * deployment then fails.
 */
function provedIn(all: readonly Facts[]): number {
  const proved = all.flatMap(({ trusts }) => trusts);
  return all
    .flatMap(({ placed }) => placed)
    .filter((it) => it.isHealthy && (proved.includes(it.revision) || it.hasPassed)).length;
}

function wasRevertedByHand({ name, asked: { write } }: Facts, history: History): boolean {
  return history
    .of(name)
    .some(({ asked }) => asked.write === write && asked.revertedFrom !== undefined && !asked.isRolledBack);
}

/**
 * Whether the region has yet to receive the newest registration or global stop. A sending region that has reverted that
 * registration delivers only the version before it, and only to a region without any version.
 */
function awaitsWrite({ name, asked }: Facts, { now: all, model }: History): boolean {
  const newest = newestWrite(all);
  // A global stop has nothing to stop in a region that does not know the job.
  if (asked.write === 0 && model.isGlobalStop(newest)) return false;
  const senders = all.filter((it) => it.asked.write === newest && !it.asked.isStopped && name in it.asked.spec.counts);
  const lacksVersion = asked.write === 0 || asked.isStoppedGlobally;
  return asked.write < newest && senders.some((it) => lacksVersion || it.asked.revertedFrom === undefined);
}

function newestWrite(all: readonly Facts[]): number {
  return Math.max(...all.map((it) => it.asked.write));
}
