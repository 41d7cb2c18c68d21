// Checks the turns in which regions deploy a version: no region waits without a reason, and no two regions roll back at
// once.
import { droppersOf, type Facts, ofRevision, sum } from "../facts.ts";
import { type History, NOTICE_MS, outdated, RECOVER_MS, SAMPLE_MS } from "../history.ts";
import { takesTurns } from "../job.ts";
import { hasGivenUp, isTryingFlaw } from "./end.ts";
import { failsAlone, has } from "./spread.ts";

/** How long a rollout waits for an unresponsive region before skipping it. */
const SKIP_MS = 15_000;

/**
 * If a majority of the regions reach each other, each of them gets its turn to deploy the job's new revision, despite
 * lost regions and broken links.
 */
export function* rollout(history: History): Iterable<string> {
  const { now, scenario, model, stableForMs } = history;
  // This check has a known false alarm: a job without failover rightly fails while a wiped region rejects the
  // replication token.
  for (const { name, deployment } of now)
    if (deployment?.Status === "failed" && deployment.StatusDescription.includes("refused the job"))
      yield `${name} gives up a job that every region accepts`;
  // A region with failing tasks or without spare capacity may be unable to finish its turn, so the others may wait.
  const isAtFault = (it: Facts) => it.room > 0 && (!it.isAble || it.healthy < it.placed.length || it.room <= it.own);
  // A region's turn in the rollout can rightly last until its canary is promoted, or until the progress deadline.
  // Without failover no region is covered, so the turn of a region that has no nodes lasts until a node returns.
  const awaitsNodes = (it: Facts) => scenario.lacksFailover === true && it.room === 0;
  const isStalled = (it: Facts) =>
    isTryingFlaw(it) ||
    (isInTurn(it) && (awaitsNodes(it) || it.live.some((one) => one.isCanary || one.missedDeadline)));
  // Whether `other` justifies the region's wait. A region in its turn waits for no other region, and a pending region
  // does not wait for a region that has failed under `fail_local`.
  const waitsFor = (region: Facts, other: Facts) => {
    const status = other === region ? undefined : region.deployment?.Status;
    if (status === "running" || other.asked.write < region.asked.write) return false;
    return isStalled(other) || (hasGivenUp(other) && !(status === "pending" && failsAlone(history, other)));
  };
  // If all regions hear each other, have the same registration and none is deploying, the rollout has no unresponsive
  // region to wait out. The next region's turn must then start sooner.
  const isBetweenTurns = now.every(
    (it) =>
      isInContact(it, history) &&
      it.asked.write === now[0]?.asked.write &&
      !history.of(it.name, NOTICE_MS).some(isInTurn),
  );
  const patienceMs = isBetweenTurns ? 2 * NOTICE_MS : Math.max(SKIP_MS, scenario.afterMs) + RECOVER_MS;
  // Progress in any task group counts: a region's turn in the rollout lasts until all its groups are updated, although
  // `history` covers only one group.
  const hasProgressed = (it: Facts) => history.of(it.name, patienceMs).some((was) => updatedIn(was) < updatedIn(it));
  if (stableForMs < patienceMs || now.some(isAtFault) || now.some(hasProgressed)) return;
  for (const region of new Set(history.majorities().flat())) {
    const { name, asked, room, hears } = region;
    // A region without capacity cannot deploy.
    if (room === 0 || outdated(region) === 0) continue;
    // A region that the job has dropped gets no turn.
    if (droppersOf(region, now).length > 0 || now.some((it) => waitsFor(region, it))) continue;
    // Finds the revision's first registration, because the same revision may have been registered again.
    const first = history.of(name).find((it) => it.asked.spec.revision === asked.spec.revision) ?? region;
    const ageMs = model.ageOf(first.asked.write) + NOTICE_MS;
    // A region that may have been lost or drained while it deployed the revision rightly halts the rollout, unless the
    // revision has run healthy in some region.
    const isLostInTurn = (it: Facts) =>
      hears.includes(it.name)
        ? (it.room === 0 || it.isDraining) && has(it, asked.spec.revision)
        : history.of(it.name, ageMs).some((was) => !history.isLost(was));
    if (hasRunWell(history, asked.spec.revision) || !now.some(isLostInTurn))
      yield `${name} has waited for ${stableForMs} ms to run revision ${asked.spec.revision}`;
  }
}

/**
 * With `max_parallel = 1`, regions that are in contact replace healthy instances one region at a time, also in a
 * rollback.
 */
export function* rollback(history: History): Iterable<string> {
  const isReplacing = (it: Facts) =>
    it.asked.isRolledBack &&
    isInTurn(it) &&
    it.healthy < it.placed.length &&
    ofRevision(it.instances, it.asked.revertedFrom ?? 0).some((one) => one.isStopped && one.hasPassed && !one.isCanary);
  // After a fault or takeover, regions may skip each other or change their order, so only undisturbed runs are checked.
  const isCalm = () =>
    history.now.every(({ name }) => history.of(name).every((it) => isInContact(it, history) && it.covers.length === 0));
  const replacing = history.now.filter(isReplacing);
  if (takesTurns(history.scenario) && replacing.length > 1 && isCalm())
    yield `${replacing.map((it) => it.name)} roll back at once`;
}

function updatedIn({ deployment }: Facts): number {
  return sum(Object.values(deployment?.TaskGroups ?? {}), ({ HealthyAllocs }) => HealthyAllocs);
}

function isInTurn({ deployment }: Facts): boolean {
  return deployment?.Status === "running";
}

function isInContact({ isIntact, hears }: Facts, { now }: History): boolean {
  return isIntact && hears.length === now.length;
}

/** Whether some region has run only this revision, all healthy, for so long that the other regions must know. */
function hasRunWell(history: History, revision: number): boolean {
  const runsWell = ({ placed, hears }: Facts) =>
    hears.length >= history.majority &&
    placed.length > 0 &&
    placed.every((it) => it.revision === revision && it.isHealthy);
  return history.now.some(({ name }) => history.of(name).filter(runsWell).length * SAMPLE_MS > NOTICE_MS);
}
