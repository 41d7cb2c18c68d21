// What the view says about the other regions of one rollout, and the order of their turns.
import type { NodeLiveness } from "@steppe/control";
import { MILLISECOND, regionsOf } from "@steppe/model";
import type { RolloutProgress } from "@steppe/proto";
import type { JobView, StateView } from "@steppe/state";
import type { LeaderContext } from "../context.ts";
import { rejectionOf } from "../outbox/rejections.ts";
import { jobReportOf } from "../view/job-report.ts";
import { progressOf } from "../view/progress.ts";
import { type FederationView, isDraining, isFailed, isOlderRelease, lostForMs, witnessesOf } from "../view/view.ts";
import type { OtherRegion, Situation } from "./next-step.ts";
import { phaseOf } from "./turns.ts";

/** A region that has been silent, or has lacked the registration, for so long is no longer waited for. */
const AWAY_AFTER_MS = 15_000;

/** What this leader remembers of a deployment's other regions. */
export interface RolloutMemory {
  readonly lastSeen: Map<string, RolloutProgress>;
  /** Unix nanoseconds. */
  readonly lackingSince: Map<string, number>;
}

interface Rollout {
  readonly entry: JobView;
  /** See `Situation.origin`. */
  readonly origin: string | undefined;
}

export interface RolloutContext extends LeaderContext {
  readonly nodes: NodeLiveness;
}

/** Updates the memory. */
export function otherRegionsOf(
  view: FederationView,
  context: RolloutContext,
  rollout: Rollout,
  memory: RolloutMemory,
): Pick<Situation, "before" | "after"> {
  const names = regionsOf(rollout.entry.job);
  const covered = coveredRegions(view, context, rollout.entry);
  const others = names
    .filter((name) => name !== view.region)
    .map((name) => otherRegionOf(name, covered.has(name), view, context, rollout, memory));
  // The others skip a covered region, so it goes last.
  const turn = covered.has(view.region) ? others.length : names.indexOf(view.region);
  const skippers = unheardMajority(view, rollout);
  const { before = [], after = [] } = Object.groupBy(others, ({ name }, position) =>
    position < turn || skippers.includes(name) ? "before" : "after",
  );
  return { before, after };
}

/**
 * The regions that are not heard, if they are a majority and the version came from one of them. They will skip this
 * region, so their turns come first.
 */
function unheardMajority(view: FederationView, { origin = view.region }: Rollout): string[] {
  const unheard = [...view.peers].flatMap(([name, { silentForMs }]) =>
    silentForMs === undefined || isFailed(view, name) ? [] : name,
  );
  return unheard.length >= view.majority && unheard.includes(origin) ? unheard : [];
}

/** Those whose work runs elsewhere. None beside an older release, which would wait for them while they wait for it. */
function coveredRegions(view: FederationView, context: RolloutContext, entry: JobView): Set<string> {
  const [{ peers }, { state }, { job, key }] = [view, context, entry];
  const heard = regionsOf(job).filter((name) => peers.get(name)?.report);
  if (heard.some((name) => isOlderRelease(peers.get(name)?.report))) return new Set();
  const here = state.failovers.get(key)?.Covers.map(({ Region }) => Region) ?? [];
  const covered = [...here, ...heard.flatMap((name) => peers.get(name)?.job(key)?.report.Covers ?? [])];
  // If all went last, all would start at once.
  const areAllCovered = [view.region, ...heard].every((name) => covered.includes(name));
  const keepsTurn = (name: string) =>
    coverOf(view, context, entry, name) === "unhealthy" && (areAllCovered || hasBadVersion(view, state, entry, name));
  return new Set(covered.filter((name) => !keepsTurn(name)));
}

/**
 * Whether the region last ran an earlier version that became stable nowhere. That version may be why it is covered, so
 * it keeps its turn: otherwise each attempt at a fix would take down one more region.
 */
function hasBadVersion(view: FederationView, state: StateView, { job, key, rollout }: JobView, name: string): boolean {
  const progressIn = (it: string) => (it === view.region ? progressOf(state, key) : view.peers.get(it)?.progress(key));
  const lastStable = Math.max(...regionsOf(job).map((it) => progressIn(it)?.LastStable ?? 0));
  const lastPlaced = progressIn(name)?.LastPlaced ?? 0;
  return lastStable < lastPlaced && lastPlaced < rollout;
}

function otherRegionOf(
  name: string,
  isCovered: boolean,
  view: FederationView,
  context: RolloutContext,
  { entry, origin }: Rollout,
  { lastSeen, lackingSince }: RolloutMemory,
): OtherRegion {
  const { job, key, rollout: Rollout } = entry;
  const isOrigin = (origin ?? view.region) === view.region;
  const membership = context.membershipOf(name);
  const peer = view.peers.get(name);
  const there = peer?.progress(key);
  const isSilent = there === undefined || there.Rollout < Rollout;
  if (there?.Rollout === Rollout) lastSeen.set(name, there);
  const isLacking = isSilent && (there !== undefined || peer === undefined);
  if (!isLacking) lackingSince.delete(name);
  else if (!lackingSince.has(name)) lackingSince.set(name, view.now);
  const registration = { Namespace: job.Namespace, JobID: job.ID, Rollout };
  const known = {
    name,
    membership,
    isSilent,
    last: lastSeen.get(name),
    rejection:
      isOrigin && isSilent && membership !== "removed"
        ? rejectionOf(context.state, registration, name)?.StatusDescription
        : undefined,
  };

  if (peer?.silentForMs !== undefined) {
    const isLost = isFailed(view, name) || lostForMs(view, name) !== undefined;
    const isReached = !isLost && witnessesOf(view, name).length > 0;
    const isAway = isFailed(view, name) || peer.silentForMs >= AWAY_AFTER_MS;
    const record = view.records.get(name);
    // A region works on its own: what was submitted to it does not wait for a majority.
    const mayBeRunning = !isLost && (isReached || !isOrigin);
    // When a partition heals, the registration can arrive before the reports of those that have tried it meanwhile.
    const hasJustArrived = (view.now - job.SubmitTime) / MILLISECOND < AWAY_AFTER_MS;
    return {
      ...known,
      phase: isAway ? "away" : "waiting",
      isAwaited: isAway ? mayBeRunning && hasJustArrived : !peer.isPolled || isReached,
      unreachableSince: record?.Unreachable && !isReached ? record.Since : undefined,
      mayBeRunning,
    };
  }
  const cover = isCovered && peer ? coverOf(view, context, entry, name) : undefined;
  if (!isSilent && there.Rollout > Rollout) return { ...known, cover, phase: "over", isAhead: true };
  if (!isSilent) return { ...known, cover, phase: phaseOf(there.Status) };
  const lackingForMs = (view.now - (lackingSince.get(name) ?? view.now)) / MILLISECOND;
  const phase = membership === "removed" || lackingForMs >= AWAY_AFTER_MS ? "away" : "waiting";
  return { ...known, cover, phase, isAwaited: !isLacking };
}

/** This region judges itself by the report that the others get, so that all agree on the order of turns. */
function coverOf(
  { region, now, peers, records }: FederationView,
  { state, nodes }: RolloutContext,
  entry: JobView,
  name: string,
): OtherRegion["cover"] {
  const peer = peers.get(name);
  if (records.get(name)?.Draining || isDraining(peer?.report)) return "draining";
  const report = name === region ? jobReportOf(state, entry, { now, nodes }) : peer?.job(entry.key)?.report;
  return report?.NoNodes ? "no-nodes" : "unhealthy";
}
