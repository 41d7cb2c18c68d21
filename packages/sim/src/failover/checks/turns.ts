// A revision goes further only once it has proved itself, and then it does.
import { type Facts, type Instance, isDropped, sum } from "../facts.ts";
import { type History, NOTICE_MS, outdated, RECOVER_MS, SAMPLE_MS } from "../history.ts";
import { takesTurns } from "../job.ts";
import { hasGivenUp } from "./end.ts";

/** A rollout waits so long for a region that it does not hear. */
const SKIP_MS = 15_000;

/** One region at a time tries an unproved revision, and none starts a revision that it knows to be reverted. */
export function* spread(history: History): Iterable<string> {
  const { rollout } = history.scenario;
  if (takesTurns(history.scenario)) yield* keptTurns(history);
  for (const [before, region] of history.steps) {
    const { name, asked } = region;
    const { revision } = asked.spec;
    if (revision === 1 || has(before, revision) || !has(region, revision)) continue;
    if (tookOverWithIt(history, region, revision)) continue;
    // A local revert takes no turn.
    if (asked.revertedFrom !== undefined) continue;
    const lately = history.of(name, NOTICE_MS);
    const others = history.now.filter((it) => it !== region && it.name in asked.spec.counts);
    const reverters = others.filter(
      (it) => !failsAlone(history, it) && history.of(it.name, NOTICE_MS).every(hasReverted(revision)),
    );
    // A rollback follows a failure in its own region, which says nothing against a proved revision. Neither does a
    // revert take a proved revision from a region that has had its turn.
    const hasHadTurn = ["blocked", "unblocking", "successful"].includes(region.deployment?.Status ?? "");
    const vetoers = reverters.filter((it) => !((it.asked.isRolledBack || hasHadTurn) && isProved(history, revision)));
    const isHeld = rollout !== "at once" && vetoers.some((it) => lately.every(({ hears }) => hears.includes(it.name)));
    const isWithdrawn = reverters.length > 0 && others.every((it) => it.asked.spec.revision !== revision);
    const origin = history.model.writes.get(asked.write)?.origin.name;
    const isDelivered = origin !== name && lately.some((it) => it.asked.write < asked.write);
    if (isHeld || (isWithdrawn && isDelivered)) yield `${name} starts revision ${revision}, which was reverted`;

    if (!takesTurns(history.scenario) || isProved(history, revision)) continue;
    // The region that took the registration cannot wait for ever for those that it does not hear.
    const isOutOfSight = (it: Facts) => origin === name && lately.some(({ hears }) => !hears.includes(it.name));
    // Neither can the others wait for an origin that began when it had lost the majority already.
    const beganAlone = (it: Facts) =>
      origin === it.name &&
      !region.hears.includes(it.name) &&
      history.isLost(history.of(it.name).find((was) => has(was, revision)) ?? region);
    const hasFailedAlone = (it: Facts) =>
      history.of(it.name).some((was) => was.asked.write === asked.write && failsAlone(history, was));
    // A standby passes its turn on when its extra instances are no longer needed.
    const hasPassed = (it: Facts) =>
      it.own === 0 &&
      !it.asked.isStopped &&
      it.placed.every((one) => one.revision !== revision) &&
      sinceWipe(history, it).some((was) => has(was, revision) && was.deployment?.Status === "blocked");
    // A new registration of the revision begins the turns again, without a region whose nodes are down. A region that was
    // wiped has to take a new turn.
    const isTrying = (it: Facts) =>
      (it.room > 0 && it.instances.some((one) => one.isPlaced && one.revision === revision)) ||
      (sinceWipe(history, it).find((was) => has(was, revision))?.asked.write ?? 0) >= asked.write;
    const first = others.find(
      (it) =>
        isTrying(it) &&
        !retakesTurn(lately, it) &&
        !isOutOfSight(it) &&
        !beganAlone(it) &&
        !hasFailedAlone(it) &&
        !hasPassed(it) &&
        !tookOverWithIt(history, it, revision),
    );
    if (first !== undefined) yield `${name} starts revision ${revision}, which ${first.name} has not proved`;
  }
}

/** A standby that has passed its turn on gets another with a new registration, ahead of the regions named after it. */
function retakesTurn(samples: readonly Facts[], from: Facts): boolean {
  const { name, own, asked } = samples.at(-1) as Facts;
  const order = Object.keys(asked.spec.counts);
  const hadPassed = samples.some((it) => it.asked.write < asked.write && it.deployment?.Status === "blocked");
  return own === 0 && hadPassed && order.indexOf(from.name) > order.indexOf(name);
}

/** The region that had the turn must then give it up. */
function* keptTurns(history: History): Iterable<string> {
  for (const { name, asked } of history.now.filter(({ own }) => own === 0)) {
    const { revision } = asked.spec;
    const tries = ({ hears, deployment, placed, asked: { write } }: Facts) =>
      hears.includes(name) &&
      write === asked.write &&
      deployment?.Status === "running" &&
      placed.some((it) => it.revision === revision);
    const hasTried = (region: string) => history.of(region, NOTICE_MS).every(tries);
    if (!hasTried(name) || isProved(history, revision)) continue;
    const other = history.now.find((it) => hasTried(it.name) && retakesTurn(history.of(name, 2 * NOTICE_MS), it));
    if (other !== undefined) yield `${other.name} keeps its turn with revision ${revision}, which ${name} has retaken`;
  }
}

function failsAlone({ scenario }: History, { hasFailedDeployment, asked }: Facts): boolean {
  return scenario.onFailure === "fail_local" && (asked.isRolledBack ?? hasFailedDeployment);
}

function sinceWipe(history: History, { name }: Facts): Facts[] {
  const all = history.of(name);
  return all.slice(all.findLastIndex(({ asked }) => asked.write === 0) + 1);
}

/** A takeover does not wait for a turn, and starts an unproved revision where the region has no other. */
function tookOverWithIt(history: History, { name }: Facts, revision: number): boolean {
  const start = history.of(name).find((it) => has(it, revision));
  return start !== undefined && !start.hasFallback && start.covers.length > 0;
}

/** Only a revision that has been healthy is stable, or is started in place of another. */
export function* stable(history: History): Iterable<string> {
  for (const [before, { name, trusts }] of history.steps) {
    for (const revision of trusts.filter((it) => !before.trusts.includes(it)))
      if (!isProved(history, revision)) yield `${name} trusts revision ${revision}, which has been healthy nowhere`;
  }
}

/** A revision that is healthy nowhere does not multiply: only a lost or draining region's count is taken over with it. */
export function* multiply(history: History): Iterable<string> {
  for (const [before, { name, placed, asked }] of history.steps) {
    const { revision, flaw } = asked.spec;
    const count = placed.filter((it) => it.revision === revision).length;
    if (flaw === "" || placed.length <= before.placed.length) continue;
    const wasDown = (it: Facts) =>
      history
        .of(it.name)
        .some((was) => was.reaches.length < history.majority || history.isLost(was) || was.isDraining || was.isFailed);
    const mostOf = (it: Facts) => Math.max(...history.of(it.name).map(({ own }) => own));
    const allowed = sum(
      history.now.filter((it) => it.name === name || wasDown(it)),
      mostOf,
    );
    // Extra instances of another revision are updated like any others, even within the sample in which they were placed.
    const had = Math.max(
      ...history.of(name).map(({ instances }, n, all) => {
        const isNew = ({ id }: Instance) => !all[n - 1]?.instances.some((one) => one.id === id);
        return instances.filter((one) => one.revision !== revision && (one.isPlaced || isNew(one))).length;
      }),
    );
    if (count > Math.max(allowed, had))
      yield `${name} has ${count} instances of revision ${revision}, which is healthy nowhere`;
  }
}

/** A good revision reaches every member of a majority, whatever is lost or cut off. */
export function* rollout(history: History): Iterable<string> {
  const { now, scenario, model, stableForMs } = history;
  for (const { name, deployment } of now)
    if (deployment?.Status === "failed" && deployment.StatusDescription.includes("refused the job"))
      yield `${name} gives up a job that every region accepts`;
  const isAtFault = (it: Facts) => it.room > 0 && (!it.isAble || it.healthy < it.placed.length || it.room <= it.own);
  // A turn waits for its canary's promotion, or for the progress deadline after an unhealthy instance.
  const isStalled = ({ deployment, instances }: Facts) =>
    deployment?.Status === "running" && instances.some((it) => it.isPlaced && (it.isCanary || it.missedDeadline));
  // A region in its turn waits for no other. One before its turn does not wait for a failure under `fail_local`.
  const waitsFor = (region: Facts, other: Facts) => {
    const status = other === region ? undefined : region.deployment?.Status;
    if (status === "running" || other.asked.write < region.asked.write) return false;
    return isStalled(other) || (hasGivenUp(other) && !(status === "pending" && failsAlone(history, other)));
  };
  if (now.some(isAtFault)) return;
  const hasJustEndedTurn = ({ name }: Facts) =>
    history.of(name, NOTICE_MS).some(({ deployment }) => deployment?.Status === "running");
  if (stableForMs > 2 * NOTICE_MS && standsStill(now) && !now.some(hasJustEndedTurn) && !now.some(hasGivenUp))
    yield "no region takes its turn, although all hear each other";
  const patienceMs = Math.max(SKIP_MS, scenario.afterMs) + RECOVER_MS;
  // A turn lasts until every group has been updated, and the history is that of one group.
  const hasProgressed = (it: Facts) => history.of(it.name, patienceMs).some((was) => updatedIn(was) < updatedIn(it));
  if (stableForMs < patienceMs || now.some(hasProgressed)) return;
  for (const region of new Set(history.majorities().flat())) {
    const { name, asked, room, hears } = region;
    if (room === 0 || outdated(region) === 0 || asked.spec.flaw !== "") continue;
    if (isDropped(region, now) || now.some((it) => waitsFor(region, it))) continue;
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
  const isReplacing = ({ asked, deployment, instances, placed }: Facts) =>
    asked.isRolledBack &&
    deployment?.Status === "running" &&
    placed.some((it) => !it.isHealthy) &&
    instances.some((it) => it.isStopped && it.hasPassed && !it.isCanary && it.revision === asked.revertedFrom);
  const isCalm = () =>
    history.now.every(({ name }) =>
      history.of(name).every((it) => it.isIntact && it.covers.length === 0 && it.hears.length === history.now.length),
    );
  const replacing = history.now.filter(isReplacing);
  if (takesTurns(history.scenario) && replacing.length > 1 && isCalm())
    yield `${replacing.map((it) => it.name)} roll back at once`;
}

function updatedIn({ deployment }: Facts): number {
  return sum(Object.values(deployment?.TaskGroups ?? {}), ({ HealthyAllocs }) => HealthyAllocs);
}

/** All regions are well and have the same registration, one waits for its turn, and none is taking one. */
function standsStill(all: readonly Facts[]): boolean {
  const isReady = ({ name, isIntact, isFailed, isDraining, instances, hears, asked }: Facts) =>
    isIntact &&
    !(isDraining && instances.some((it) => it.revision === asked.spec.revision)) &&
    !isFailed &&
    hears.length === all.length &&
    name in asked.spec.counts &&
    asked.write === all[0]?.asked.write;
  const statuses = all.map(({ deployment }) => deployment?.Status);
  return all.every(isReady) && statuses.includes("pending") && !statuses.includes("running");
}

function has({ instances }: Facts, revision: number): boolean {
  return instances.some((it) => it.revision === revision);
}

function hasReverted(revision: number): (region: Facts) => boolean {
  return ({ asked }) => asked.revertedFrom === revision;
}

function isProved(history: History, revision: number): boolean {
  const proves = ({ placed }: Facts) => placed.some((it) => it.revision === revision && it.seemsHealthy);
  return history.now.some(({ name }) => history.of(name).some(proves));
}

/** A region has run nothing else, and all of it healthy, for long enough that the others must know. */
function hasRunWell(history: History, revision: number): boolean {
  const runsWell = ({ placed, hears }: Facts) =>
    hears.length >= history.majority &&
    placed.length > 0 &&
    placed.every((it) => it.revision === revision && it.isHealthy);
  return history.now.some(({ name }) => history.of(name).filter(runsWell).length * SAMPLE_MS > NOTICE_MS);
}
