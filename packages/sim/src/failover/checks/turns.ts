// Regions take their turns: none waits without a reason, and no two roll back at once.
import { droppersOf, type Facts, ofRevision, sum } from "../facts.ts";
import { type History, NOTICE_MS, outdated, RECOVER_MS, SAMPLE_MS } from "../history.ts";
import { takesTurns } from "../job.ts";
import { hasGivenUp, isTryingFlaw } from "./end.ts";
import { failsAlone, has } from "./spread.ts";

/** A rollout waits so long for a region that it does not hear. */
const SKIP_MS = 15_000;

/** Every member of a majority gets its turn, whatever is lost or cut off. */
export function* rollout(history: History): Iterable<string> {
  const { now, scenario, model, stableForMs } = history;
  for (const { name, deployment } of now)
    if (deployment?.Status === "failed" && deployment.StatusDescription.includes("refused the job"))
      yield `${name} gives up a job that every region accepts`;
  const isAtFault = (it: Facts) => it.room > 0 && (!it.isAble || it.healthy < it.placed.length || it.room <= it.own);
  // A turn waits for its canary's promotion, or for the progress deadline.
  const isStalled = (it: Facts) =>
    isTryingFlaw(it) || (isInTurn(it) && it.live.some((one) => one.isCanary || one.missedDeadline));
  // A region in its turn waits for no other. One before its turn does not wait for a failure under `fail_local`.
  const waitsFor = (region: Facts, other: Facts) => {
    const status = other === region ? undefined : region.deployment?.Status;
    if (status === "running" || other.asked.write < region.asked.write) return false;
    return isStalled(other) || (hasGivenUp(other) && !(status === "pending" && failsAlone(history, other)));
  };
  // Regions that all hear each other, have the same registration and are between turns have nothing to wait out.
  const isBetweenTurns = now.every(
    (it) =>
      isInContact(it, history) &&
      it.asked.write === now[0]?.asked.write &&
      !history.of(it.name, NOTICE_MS).some(isInTurn),
  );
  const patienceMs = isBetweenTurns ? 2 * NOTICE_MS : Math.max(SKIP_MS, scenario.afterMs) + RECOVER_MS;
  // A turn lasts until every group has been updated, and the history is that of one group.
  const hasProgressed = (it: Facts) => history.of(it.name, patienceMs).some((was) => updatedIn(was) < updatedIn(it));
  if (stableForMs < patienceMs || now.some(isAtFault) || now.some(hasProgressed)) return;
  for (const region of new Set(history.majorities().flat())) {
    const { name, asked, room, hears } = region;
    if (room === 0 || outdated(region) === 0) continue;
    if (droppersOf(region, now).length > 0 || now.some((it) => waitsFor(region, it))) continue;
    // The revision may have been registered again since.
    const first = history.of(name).find((it) => it.asked.spec.revision === asked.spec.revision) ?? region;
    const ageMs = model.ageOf(first.asked.write) + NOTICE_MS;
    const isLostInTurn = (it: Facts) =>
      hears.includes(it.name)
        ? (it.room === 0 || it.isDraining) && has(it, asked.spec.revision)
        : history.of(it.name, ageMs).some((was) => !history.isLost(was));
    if (hasRunWell(history, asked.spec.revision) || !now.some(isLostInTurn))
      yield `${name} has waited for ${stableForMs} ms to run revision ${asked.spec.revision}`;
  }
}

/** Regions that hear each other replace healthy instances in turn, also in a rollback. */
export function* rollback(history: History): Iterable<string> {
  const isReplacing = (it: Facts) =>
    it.asked.isRolledBack &&
    isInTurn(it) &&
    it.healthy < it.placed.length &&
    ofRevision(it.instances, it.asked.revertedFrom ?? 0).some((one) => one.isStopped && one.hasPassed && !one.isCanary);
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

/** A region has run nothing else, and all of it healthy, for long enough that the others must know. */
function hasRunWell(history: History, revision: number): boolean {
  const runsWell = ({ placed, hears }: Facts) =>
    hears.length >= history.majority &&
    placed.length > 0 &&
    placed.every((it) => it.revision === revision && it.isHealthy);
  return history.now.some(({ name }) => history.of(name).filter(runsWell).length * SAMPLE_MS > NOTICE_MS);
}
