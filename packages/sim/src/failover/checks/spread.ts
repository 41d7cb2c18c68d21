// Checks that a revision spreads to further regions only once it is proved, that is, has been healthy in some region.
import { type Facts, isAmong, ofRevision, sum } from "../facts.ts";
import { type History, NOTICE_MS } from "../history.ts";
import { takesTurns } from "../job.ts";
import { isOrderedOut } from "./covers.ts";

/** One region at a time tries an unproved revision, and none starts a revision that it knows to be reverted. */
export function* spread(history: History): Iterable<string> {
  for (const [before, region] of history.steps) {
    const { name, asked } = region;
    const { revision } = asked.spec;
    // Only updates are checked: not the first revision, and not a revert in one region, which does not wait for the
    // region's turn in the rollout.
    if (revision === 1 || asked.revertedFrom !== undefined || !has(region, revision)) continue;
    const others = history.now.filter((it) => it !== region && it.name in asked.spec.counts);
    const starts = !has(before, revision) && !takesOverWithoutChoice(region);
    if (starts && isReverted(history, region, others)) yield `${name} starts revision ${revision}, which was reverted`;
    // A new registration gives a standby region, which normally runs nothing, another turn in the rollout, even while a
    // later region is deploying. That later region must then give up its turn, which `sharesTurn` checks.
    const rival = others.find((it) =>
      starts ? holdsTurn(history, it, region) && !retakesTurn(history, region, it) : sharesTurn(history, region, it),
    );
    // Regions deploy one at a time only with `max_parallel = 1`. And any region may start a revision that has been
    // healthy somewhere, as in a takeover.
    if (rival && takesTurns(history.scenario) && !isProved(history, revision))
      yield `${name} tries revision ${revision}, which ${rival.name} has not proved`;
  }
}

/** Whether one of `others` has reverted the revision, so that the region `name` should not have started it. */
function isReverted(history: History, { name, asked, deployment }: Facts, others: readonly Facts[]): boolean {
  const { revision } = asked.spec;
  const lately = history.of(name, NOTICE_MS);
  // A revert counts once there was time to notice it, unless `fail_local` confines the failure to its region.
  const reverters = others.filter(
    (it) =>
      !failsAlone(history, it) && history.of(it.name, NOTICE_MS).every((was) => was.asked.revertedFrom === revision),
  );
  // Despite a revert, a revision that has been healthy somewhere may start in two cases. The revert was an automatic
  // rollback, which shows only a failure in that one region. Or the region `name` has had its turn in the rollout, and
  // now adds instances, as for a takeover.
  const hasHadTurn = ["blocked", "unblocking", "successful"].includes(deployment?.Status ?? "");
  const vetoers = reverters.filter((it) => !((it.asked.isRolledBack || hasHadTurn) && isProved(history, revision)));
  // A revert halts the rollout in the regions that hear of it. Without deployments there is no rollout to halt.
  const isHeld = history.scenario.rollout !== "at once" && vetoers.some((it) => hasHeard(history, name, it.name));
  // A reverted revision that no other region runs any more must not be delivered to the region `name` afterwards.
  const isWithdrawn = reverters.length > 0 && others.every((it) => it.asked.spec.revision !== revision);
  const isDelivered = originOf(history, asked) !== name && lately.some((it) => it.asked.write < asked.write);
  return isHeld || (isWithdrawn && isDelivered);
}

/**
 * Whether `other` has begun its turn in the rollout, so that the region `name` has to wait. If `other` lost all its
 * data, only a turn that it began afterwards counts.
 */
function holdsTurn(history: History, other: Facts, { name, asked, hears }: Facts): boolean {
  const { revision } = asked.spec;
  const all = history.of(other.name);
  const turn = all.slice(all.findLastIndex((it) => it.asked.write === 0) + 1).filter((it) => has(it, revision));
  const [start] = turn;
  if (start === undefined || takesOverWithoutChoice(start)) return false;
  // The origin, the region that accepted the registration, cannot wait for ever for regions that it does not hear. Nor
  // can another region wait for an origin that it does not hear, and that was already lost when it began its turn.
  const origin = originOf(history, asked);
  if (origin === name && !hasHeard(history, name, other.name)) return false;
  if (origin === other.name && !hears.includes(origin) && history.isLost(start)) return false;
  // With `fail_local`, a failed turn lets the next region begin.
  if (turn.some((it) => it.asked.write === asked.write && failsAlone(history, it))) return false;
  if (!history.isLost(other) && ofRevision(other.live, revision).length > 0) return true;
  // A new registration of the same revision starts the rollout again from the first region, and skips a lost region.
  return start.asked.write >= asked.write && !turn.some(hasPassedTurnOn);
}

/**
 * Whether a standby region has ended its turn in the rollout, so that the next region may deploy. A standby has no
 * count of its own, so its turn ends once the instances that it took over from other regions are no longer needed.
 */
function hasPassedTurnOn({ own, deployment }: Facts): boolean {
  return own === 0 && deployment?.Status === "blocked";
}

/**
 * Whether a new registration has given the standby region `name`, whose own count is 0, another turn in the rollout,
 * ahead of the region `from`, which the job lists later.
 */
function retakesTurn(history: History, { name, asked }: Facts, from: Facts): boolean {
  const order = Object.keys(asked.spec.counts);
  const hadPassed = history.of(name, NOTICE_MS).some((it) => it.asked.write < asked.write && hasPassedTurnOn(it));
  return hadPassed && order.indexOf(from.name) > order.indexOf(name);
}

/**
 * Whether both regions have been deploying the same registration for `NOTICE_MS`, although they have been in contact
 * since it was submitted.
 */
function sharesTurn(history: History, region: Facts, other: Facts): boolean {
  const isInTurn = ({ deployment, asked }: Facts) =>
    deployment?.Status === "running" && asked.write === region.asked.write && asked.revertedFrom === undefined;
  return (
    [region, other].every(({ name }) => history.of(name, NOTICE_MS).every(isInTurn)) &&
    hasHeard(history, other.name, region.name, history.model.ageOf(region.asked.write))
  );
}

/**
 * A takeover does not wait for the region's turn in the rollout. A region without an earlier revision to fall back on
 * then starts the newest revision, even if that has not been healthy anywhere yet.
 */
function takesOverWithoutChoice({ hasFallback, covers }: Facts): boolean {
  return !hasFallback && covers.length > 0;
}

/** Checks that a region sets `Stable` or `Proved` on a revision only if it has been healthy in some region. */
export function* stable(history: History): Iterable<string> {
  for (const [before, { name, trusts }] of history.steps) {
    for (const revision of trusts.filter((it) => !before.trusts.includes(it)))
      if (!isProved(history, revision)) yield `${name} trusts revision ${revision}, which has been healthy nowhere`;
  }
}

/**
 * Checks that if a revision is healthy nowhere, a region exceeds its own count with it only to replace the instances of
 * lost, failed or draining regions.
 */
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
    // Instances that were taken over at another revision may be updated to this one, even before a sample shows them.
    // So the region may have as many instances as it ever had of other revisions.
    const had = history.of(name).map(({ instances }, n, all) => {
      const seen = instances.filter((it) => it.isPlaced || !isAmong(it, all[n - 1]?.instances ?? []));
      return seen.length - ofRevision(seen, revision).length;
    });
    if (count > Math.max(allowed, ...had))
      yield `${name} has ${count} instances of revision ${revision}, which is healthy nowhere`;
  }
}

/** Whether the region's deployment has failed under `fail_local`, which holds up no other region. */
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
