// A revision goes further only once it has proved itself.
import { type Facts, isAmong, ofRevision, sum } from "../facts.ts";
import { type History, NOTICE_MS } from "../history.ts";
import { takesTurns } from "../job.ts";
import { isOrderedOut } from "./covers.ts";

/** One region at a time tries an unproved revision, and none starts a revision that it knows to be reverted. */
export function* spread(history: History): Iterable<string> {
  for (const [before, region] of history.steps) {
    const { name, asked } = region;
    const { revision } = asked.spec;
    // A local revert takes no turn.
    if (revision === 1 || asked.revertedFrom !== undefined || !has(region, revision)) continue;
    const others = history.now.filter((it) => it !== region && it.name in asked.spec.counts);
    const starts = !has(before, revision) && !takesOverWithoutChoice(region);
    if (starts && isReverted(history, region, others)) yield `${name} starts revision ${revision}, which was reverted`;
    // A standby gets another turn with a new registration. The region that had the turn must then give it up.
    const rival = others.find((it) =>
      starts ? holdsTurn(history, it, region) && !retakesTurn(history, region, it) : sharesTurn(history, region, it),
    );
    if (rival && takesTurns(history.scenario) && !isProved(history, revision))
      yield `${name} tries revision ${revision}, which ${rival.name} has not proved`;
  }
}

function isReverted(history: History, { name, asked, deployment }: Facts, others: readonly Facts[]): boolean {
  const { revision } = asked.spec;
  const lately = history.of(name, NOTICE_MS);
  const reverters = others.filter(
    (it) =>
      !failsAlone(history, it) && history.of(it.name, NOTICE_MS).every((was) => was.asked.revertedFrom === revision),
  );
  // A rollback follows a failure in its own region, which says nothing against a proved revision. Neither does a
  // revert take a proved revision from a region that has had its turn.
  const hasHadTurn = ["blocked", "unblocking", "successful"].includes(deployment?.Status ?? "");
  const vetoers = reverters.filter((it) => !((it.asked.isRolledBack || hasHadTurn) && isProved(history, revision)));
  const isHeld = history.scenario.rollout !== "at once" && vetoers.some((it) => hasHeard(history, name, it.name));
  const isWithdrawn = reverters.length > 0 && others.every((it) => it.asked.spec.revision !== revision);
  const isDelivered = originOf(history, asked) !== name && lately.some((it) => it.asked.write < asked.write);
  return isHeld || (isWithdrawn && isDelivered);
}

/** Whether `other` has begun a turn that the region has to wait for. A region that was wiped has to take a new turn. */
function holdsTurn(history: History, other: Facts, { name, asked, hears }: Facts): boolean {
  const { revision } = asked.spec;
  const all = history.of(other.name);
  const turn = all.slice(all.findLastIndex((it) => it.asked.write === 0) + 1).filter((it) => has(it, revision));
  const [start] = turn;
  if (start === undefined || takesOverWithoutChoice(start)) return false;
  // The region that took the registration cannot wait for ever for those that it does not hear. Neither can the others
  // wait for an origin that began when it had lost the majority already.
  const origin = originOf(history, asked);
  if (origin === name && !hasHeard(history, name, other.name)) return false;
  if (origin === other.name && !hears.includes(origin) && history.isLost(start)) return false;
  if (turn.some((it) => it.asked.write === asked.write && failsAlone(history, it))) return false;
  if (!history.isLost(other) && ofRevision(other.live, revision).length > 0) return true;
  // A new registration of the revision begins the turns again, without a region that is lost.
  return start.asked.write >= asked.write && !turn.some(hasPassedTurnOn);
}

/** A standby does so once its extra instances are no longer needed. */
function hasPassedTurnOn({ own, deployment }: Facts): boolean {
  return own === 0 && deployment?.Status === "blocked";
}

/** A standby's new turn comes ahead of the regions named after it. */
function retakesTurn(history: History, { name, asked }: Facts, from: Facts): boolean {
  const order = Object.keys(asked.spec.counts);
  const hadPassed = history.of(name, NOTICE_MS).some((it) => it.asked.write < asked.write && hasPassedTurnOn(it));
  return hadPassed && order.indexOf(from.name) > order.indexOf(name);
}

/** Both have run a deployment of the same registration for long enough to notice, and in contact from its start. */
function sharesTurn(history: History, region: Facts, other: Facts): boolean {
  const isInTurn = ({ deployment, asked }: Facts) =>
    deployment?.Status === "running" && asked.write === region.asked.write && asked.revertedFrom === undefined;
  return (
    [region, other].every(({ name }) => history.of(name, NOTICE_MS).every(isInTurn)) &&
    hasHeard(history, other.name, region.name, history.model.ageOf(region.asked.write))
  );
}

/** A takeover does not wait for a turn, and starts an unproved revision where the region has no other. */
function takesOverWithoutChoice({ hasFallback, covers }: Facts): boolean {
  return !hasFallback && covers.length > 0;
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
    const count = ofRevision(placed, revision).length;
    if (flaw === "" || placed.length <= before.placed.length) continue;
    const isDown = (it: Facts) => it.reaches.length < history.majority || history.isLost(it) || isOrderedOut(it);
    const allowed = sum(
      history.now.filter((it) => it.name === name || history.of(it.name).some(isDown)),
      (it) => Math.max(...history.of(it.name).map(({ own }) => own)),
    );
    // Extra instances of another revision are updated like any others, even within the sample in which they were placed.
    const had = history.of(name).map(({ instances }, n, all) => {
      const seen = instances.filter((it) => it.isPlaced || !isAmong(it, all[n - 1]?.instances ?? []));
      return seen.length - ofRevision(seen, revision).length;
    });
    if (count > Math.max(allowed, ...had))
      yield `${name} has ${count} instances of revision ${revision}, which is healthy nowhere`;
  }
}

export function failsAlone({ scenario }: History, { hasFailedDeployment, asked }: Facts): boolean {
  return scenario.onFailure === "fail_local" && (asked.isRolledBack ?? hasFailedDeployment);
}

export function has({ instances }: Facts, revision: number): boolean {
  return ofRevision(instances, revision).length > 0;
}

function hasHeard(history: History, name: string, other: string, forMs: number = NOTICE_MS): boolean {
  return history.of(name, forMs).every(({ hears }) => hears.includes(other));
}

function originOf({ model }: History, { write }: Facts["asked"]): string | undefined {
  return model.writes.get(write)?.origin.name;
}

function isProved(history: History, revision: number): boolean {
  const proves = ({ placed }: Facts) => ofRevision(placed, revision).some(({ seemsHealthy }) => seemsHealthy);
  return history.now.some(({ name }) => history.of(name).some(proves));
}
